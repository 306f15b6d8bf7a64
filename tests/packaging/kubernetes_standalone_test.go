//go:build linux

package packaging

import (
	"context"
	"crypto/rand"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/packaging/internal/box"
)

// useOneAddress writes and subscribes at the Service's standalone port while pods stop. The writer
// repeats nothing, so it sees every error reply. The subscriber is go-redis with its defaults.
func useOneAddress(s *kubeScene) {
	s.mentions(s.manual("helm install"), "Clients connect to streamd."+s.namespace+".svc:6380")
	s.awaitNodes(3)
	s.awaitOneServer()
	target := atStandalonePort(s.service("streamd"))
	w := s.box.StartWriter(s, target)
	checkSubscriber := s.subscribe(target)
	checkSubscriber()
	for _, fault := range []string{
		"kubectl delete pod $(leader)",
		"kubectl rollout restart statefulset/streamd",
	} {
		s.run(fault)
		s.awaitNodes(3)
		w.Await(s)
		checkSubscriber()
	}
	if reply := w.Check(s).LastErrorReply; reply != "" {
		s.Errorf("the writer got the error %q", reply)
	}

	// The certificate has only the Service's name, which must do for the relay too.
	s.run("tls_secret; upgrade --set tls.secret=tls")
	s.awaitNodes(3)
	s.awaitOneServer("--tls", "--cacert", "tls/ca.crt")
	s.box.StartWriter(s, atStandalonePort(s.tlsService())).Check(s)
}

func atStandalonePort(service box.Target) box.Target {
	service.Addresses = []string{strings.TrimSuffix(service.Addresses[0], "6379") + "6380"}
	return service
}

// awaitOneServer waits until the Service and each pod answer as a master at the standalone port.
// The flags are for redis-cli.
func (s *kubeScene) awaitOneServer(flags ...string) {
	s.Helper()
	s.until(`for host in streamd streamd-{0..2}.streamd-nodes; do
			redis -h $host -p 6380 "$@" INFO replication | grep role:master
		done`, flags...)
}

// subscribe starts a subscriber. check waits until every pod counts it, and a new message reaches it.
func (s *kubeScene) subscribe(target box.Target) (check func()) {
	client := redis.NewClient(&redis.Options{
		Addr:     target.Addresses[0],
		Password: target.Password,
		Dialer:   func(_ context.Context, _, address string) (net.Conn, error) { return s.box.Dial(address) },
	})
	subscription := client.Subscribe(s.Context(), "news")
	s.Cleanup(func() {
		_ = subscription.Close()
		_ = client.Close()
	})
	messages := subscription.Channel()
	return func() {
		s.Helper()
		s.until(`for pod in streamd-{0..2}; do redis -h $pod.streamd-nodes -p 6380 PUBSUB NUMSUB news | grep -x 1; done`)
		text := rand.Text()
		if err := client.Publish(s.Context(), "news", text).Err(); err != nil {
			s.Fatal(err)
		}
		until(s.T, "the subscriber gets the message", func() bool {
			return len(messages) > 0 && (<-messages).Payload == text
		})
	}
}

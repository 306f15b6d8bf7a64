//go:build linux

package packaging

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
)

// kubeScene is a test in a namespace of its own. Its scripts have the functions of
// testdata/scene.sh.
type kubeScene struct {
	*testing.T
	box       *box.Box
	namespace string
}

func newKubeScene(t *testing.T, b *box.Box, name string) *kubeScene {
	s := &kubeScene{T: t, box: b, namespace: strings.ToLower(name + "-" + rand.Text()[:4])}
	s.run("begin")
	t.Cleanup(func() {
		if t.Failed() {
			state, _ := b.Try(t, s.script("describe"))
			t.Log(state)
		}
		s.run("kubectl delete namespace $NAMESPACE --wait=false")
	})
	return s
}

func (s *kubeScene) script(text string) string {
	return fmt.Sprintf("NAMESPACE=%s; . /src/tests/packaging/testdata/scene.sh\n%s", s.namespace, text)
}

func (s *kubeScene) logStep(script string) {
	s.Helper()
	firstLine, _, _ := strings.Cut(strings.TrimSpace(script), "\n")
	s.Log(firstLine)
}

func (s *kubeScene) run(script string, args ...string) string {
	s.Helper()
	s.logStep(script)
	return s.box.Run(s, s.script(script), args...)
}

func (s *kubeScene) until(script string, args ...string) string {
	s.Helper()
	s.logStep(script)
	return s.box.Until(s, s.script(script), args...)
}

func (s *kubeScene) mentions(script, want string) {
	s.Helper()
	mentions(s.T, s.box, s.script(script), want)
}

// refuses runs a script that must fail, and returns the part of its output that matches a pattern.
func (s *kubeScene) refuses(script, pattern string) string {
	s.Helper()
	out, code := s.box.Try(s, s.script(script))
	found := regexp.MustCompile(pattern).FindString(out)
	if code == 0 || found == "" {
		s.Fatalf("%s: exit code %d, want an error with %q:\n%s", script, code, pattern, out)
	}
	s.Logf("%s\n%s", script, out)
	return found
}

// refusesRollback expects an error with a text, and runs the command that it advises.
func (s *kubeScene) refusesRollback(revision, text string) {
	s.Helper()
	refusal := s.refuses("helm rollback streamd "+revision, "nothing was rolled back.*"+text+".*`.+`")
	s.run(strings.Split(refusal, "`")[1])
}

// manual returns the only block of commands in kubernetes.md that contains a text.
func (s *kubeScene) manual(text string) string {
	s.Helper()
	var found []string
	for block := range strings.SplitSeq(todaysFile(s.T, "docs/kubernetes.md"), "\n\n") {
		if strings.HasPrefix(block, "    ") && strings.Contains(block, text) {
			found = append(found, block)
		}
	}
	if len(found) != 1 {
		s.Fatalf("%d blocks of the manual contain %q, want 1", len(found), text)
	}
	return strings.ReplaceAll(found[0], "REGISTRY/streamd", todaysImage)
}

// install follows the manual, with more flags for `helm install`, and starts a writer.
func (s *kubeScene) install(flags string) *box.Writer {
	s.Helper()
	s.run(s.manual("helm install") + " " + flags)
	s.awaitNodes(3)
	return s.box.StartWriter(s, s.service("streamd"))
}

// service returns the way to a Service, with the password that the Secret has now.
func (s *kubeScene) service(name string) box.Target {
	s.Helper()
	ip := s.run("kubectl get service $1 -o jsonpath={.spec.clusterIP}", name)
	return box.Target{Addresses: []string{net.JoinHostPort(ip, "6379")}, Password: s.run("password")}
}

// tlsService is service for a release with the Secret of tls_secret.
func (s *kubeScene) tlsService() box.Target {
	target := s.service("streamd")
	target.TLS = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "streamd." + s.namespace + ".svc"}
	target.TLS.RootCAs.AppendCertsFromPEM([]byte(s.run("cat tls/ca.crt")))
	return target
}

// awaitNodes waits until the rollout has ended with n pods, and the cluster has n nodes that all
// vote.
func (s *kubeScene) awaitNodes(n int) {
	s.Helper()
	s.until(`kubectl rollout status statefulset/streamd --timeout=1m
		kubectl wait --for=jsonpath={.status.replicas}=$1 statefulset/streamd
		in_pod 0 cluster status --json | jq -e --argjson n $1 '[.nodes[].health] == [range($n) | "online"] and
			([.shards[].replicas[] | select(.votes).node] | unique | length) == $n and .survives.nodes > 0'`, fmt.Sprint(n))
}

// keepPods returns a function that fails if one of the pods has been stopped since.
func (s *kubeScene) keepPods(names string) (check func()) {
	script := "kubectl get pods " + names + " -o custom-columns=" +
		":.metadata.uid,:.metadata.deletionTimestamp,:.status.containerStatuses[0].restartCount"
	before := s.run(script)
	return func() {
		s.Helper()
		s.until(`kubectl get statefulset streamd -o json | jq -e '.status.observedGeneration == .metadata.generation'`)
		if after := s.run(script); after != before {
			s.Fatalf("one of %s was stopped. Before:\n%s\nAfter:\n%s", names, before, after)
		}
	}
}

// awaitMissingImage waits until a rollout has given a pod an image that does not exist.
func (s *kubeScene) awaitMissingImage(pod string) {
	s.Helper()
	s.until("kubectl get pod $1 | grep ErrImageNeverPull", pod)
}

// awaitUnready waits until Kubernetes knows that the pods are not ready.
func (s *kubeScene) awaitUnready(pods string) {
	s.Helper()
	s.until("kubectl wait --for=condition=Ready=false pod " + pods)
}

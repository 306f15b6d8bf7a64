package cluster_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
)

// findCluster asks b and c, as node a with an empty directory.
func (k *tlsKit) findCluster() (id, waiting string, err error) {
	listener, err := k.net.Host("a").Listen("7001")
	k.must(err)
	o := cluster.NodeOptions{
		Name:     "a",
		Listener: listener,
		Dial:     k.get("a").dial(new(atomic.Bool)),
		TLS:      cluster.IssueTLS(k.t, k.ca, "test", "a"),
		Waiting:  func(_, what string) { waiting = what },
	}
	threePeers(&o)
	id, err = cluster.FindCluster(within(5*time.Second), o)
	return id, waiting, err
}

func TestFindClusterWithoutMajority(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		k.begin("a", "b", "c")
		k.voters("a", "b", "c")
		k.get("a").crash()
		k.get("b").crash()
		identity, err := store.LoadIdentity(k.get("c").fs, "/data")
		k.must(err)
		if id, _, err := k.findCluster(); err != nil || id != identity.ClusterID {
			k.t.Errorf("found %q, %v; want %s", id, err, identity.ClusterID)
		}
	})
}

func TestFindClusterAmongNewNodes(t *testing.T) {
	inTLS(t, func(k *tlsKit) {
		var nodes sync.WaitGroup
		defer nodes.Wait()
		start := func(name string) {
			nodes.Go(func() { k.must(k.get(name).open(within(time.Minute), k.certified(name, threePeers))) })
		}
		start("b")
		if _, waiting, err := k.findCluster(); err == nil || !strings.Contains(waiting, "c:7000") {
			k.t.Errorf("while c is silent: waiting for %q, %v", waiting, err)
		}
		start("c")
		if id, _, err := k.findCluster(); err != nil || id != "" {
			k.t.Errorf("found %q, %v; want none", id, err)
		}
		start("a")
	})
}

package cluster_test

import (
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
)

// restore gives the node the directory that `streamd restore --cluster` makes.
func (n *kitNode) restore() {
	_, err := store.NewFromStates(n.fs, "/data", 1, func(_ int, w io.Writer) error {
		_, err := io.WriteString(w, "one two")
		return err
	})
	n.kit.must(err)
}

func threePeers(o *cluster.NodeOptions) {
	o.Peers = map[string]string{"a": "a:7000", "b": "b:7000", "c": "c:7000"}
}

func advisesMove(err error) bool {
	return err != nil && strings.Contains(err.Error(), "`mv /data /data.old`")
}

// TestRestoredPeers: whichever peers are restored, an operator who follows the errors gets one
// cluster with the data.
func TestRestoredPeers(t *testing.T) {
	for _, restored := range []string{"a", "c", "ab", "bc", "abc"} {
		for _, order := range []string{"abc", "cba"} {
			in(t, func(k *nodeKit) {
				var all sync.WaitGroup
				for name := range strings.SplitSeq(order, "") {
					n := k.get(name)
					if strings.Contains(restored, name) {
						n.restore()
					}
					all.Go(func() {
						err := n.open(within(time.Minute), threePeers)
						if advisesMove(err) && name != restored[:1] {
							n.wipe()
							err = n.open(within(time.Minute), threePeers)
						}
						if err != nil {
							t.Errorf("restored %s, started %s: node %s: %v", restored, order, name, err)
						}
					})
					<-time.After(time.Second)
				}
				all.Wait()
				k.voters("a", "b", "c")
				if got := k.same(); !slices.Equal(got, []string{"one", "two"}) {
					t.Errorf("restored %s, started %s: the state is %q", restored, order, got)
				}
			})
		}
	}
}

func TestFounderBesideAnotherCluster(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a")
		b := k.get("b")
		b.restore()
		for _, when := range []string{"restored", "after it ran alone"} {
			for _, how := range []func(*cluster.NodeOptions){joining("a:7000"), threePeers} {
				if err := b.open(within(time.Minute), how); !advisesMove(err) {
					t.Fatalf("%s: %v", when, err)
				}
			}
			k.must(b.open(within(time.Minute), nil))
			k.wait("its own cluster", func() bool { return b.node.View().Healthy })
			b.stop()
		}
		k.get("a").stop()
		k.must(b.open(within(time.Minute), threePeers)) // only a first start waits for the peers
	})
}

func TestCopiesOfRestoredDirectory(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.get("a").restore()
		k.get("b").fs, k.get("c").fs = k.get("a").fs.Fork(), k.get("a").fs.Fork()
		var all sync.WaitGroup
		for _, name := range []string{"a", "b", "c"} {
			all.Go(func() {
				said := ""
				err := k.get(name).open(within(5*time.Second), func(o *cluster.NodeOptions) {
					threePeers(o)
					o.Waiting = func(_, what string) { said += what }
				})
				if err == nil || !strings.Contains(said, "its directory was copied") {
					t.Errorf("%s: %v, %s", name, err, said)
				}
			})
		}
		all.Wait()
	})
}

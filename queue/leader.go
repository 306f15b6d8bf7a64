package queue

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// A frozen leader keeps its connections open, and go-redis waits for it with all of its timeouts and
// retries. So a request without a reply makes the client ask who leads. Silence alone ends no
// request, because a large message on a slow network looks the same.
const (
	suspectAfter   = time.Second            // longer than a blocked read
	searchInterval = 250 * time.Millisecond // between two searches of a client
)

var errLeaderReplaced = errors.New("the leader did not answer, and another node has replaced it")

// nodesClient is a *redis.ClusterClient, or a type that embeds one.
type nodesClient interface {
	clusterClient
	Options() *redis.ClusterOptions
	ForEachMaster(ctx context.Context, fn func(context.Context, *redis.Client) error) error
}

// searching has the options of the clients that must not start a search yet. All queues of a client
// share its searches.
var searching sync.Map

// searchLeader brings the client's idea of the leader up to date in the background. So the search
// outlives a call with a short deadline, and serves the next one.
func (q *Queue) searchLeader() {
	if cluster, ok := q.client.(nodesClient); ok {
		if _, busy := searching.LoadOrStore(cluster.Options(), true); !busy {
			time.AfterFunc(searchInterval, func() { searching.Delete(cluster.Options()) })
			go reloadSlots(cluster)
		}
	}
}

// reloadSlots asks a random node. Unlike ReloadState, it does not wait for an earlier reload that
// has picked the frozen one.
func reloadSlots(cluster nodesClient) {
	ctx, cancel := context.WithTimeout(context.Background(), minSilence)
	defer cancel()
	_ = cluster.ForEachMaster(ctx, func(context.Context, *redis.Client) error { return nil }) // a later search repeats it
}

// leaderWatch searches for the leader while a request waits for its reply. It is nil unless the
// client is that of a cluster.
type leaderWatch struct {
	q       *Queue
	cluster nodesClient
	asked   atomic.Pointer[redis.Client] // the node of a cluster that has the request; nil: none yet
	timer   *time.Timer
	ended   atomic.Bool // by stop, or because another node leads
}

// watchLeader starts a watch. It calls abort if another node of a cluster than asked leads.
func (q *Queue) watchLeader(asked *redis.Client, abort func()) *leaderWatch {
	cluster, ok := q.client.(nodesClient)
	if !ok {
		return nil
	}
	w := &leaderWatch{q: q, cluster: cluster}
	w.asked.Store(asked)
	w.timer = time.AfterFunc(suspectAfter, func() {
		for ; !w.ended.Load(); time.Sleep(searchInterval / 2) {
			q.searchLeader()
			if w.hasNewLeader() && !w.ended.Swap(true) {
				abort()
			}
		}
	})
	return w
}

func (w *leaderWatch) hasNewLeader() bool {
	// A client that has never had the slots would ask for them, perhaps at the frozen node.
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	leader, err := w.cluster.MasterForKey(cancelled, w.q.stream)
	return err == nil && leader != w.asked.Load()
}

// noteLeader records the node to which a cluster client sends the request.
func (w *leaderWatch) noteLeader(ctx context.Context) {
	if w != nil {
		leader, _ := w.cluster.MasterForKey(ctx, w.q.stream) // the request gets the same error
		w.asked.Store(leader)
	}
}

// stop ends the watch, and reports whether that has called abort or is about to.
func (w *leaderWatch) stop() bool {
	if w == nil {
		return false
	}
	w.timer.Stop()
	return w.ended.Swap(true)
}

package clusters

import (
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// popQueue is a list to which one client pushes numbers in ascending order, and from which another
// one takes them by BRPOP. If a reply is lost, a job may be lost with it. With a single worker this
// can only be the next job. If any other job is missing, the cluster has lost it.
type popQueue struct {
	t            *testing.T
	nodes        []*kit.Process // clients connect to the first one that accepts them
	key          string
	stop, pushed atomic.Bool // stop: the pusher has to end; pushed: it has ended
	got          atomic.Int64

	mu       sync.Mutex   // guards answered while there is a pusher
	answered map[int]bool // jobs whose push was confirmed; the others may have been added or not
	lost     int          // jobs lost with a reply; complete when the worker has ended
	doubts   int          // BRPOPs without a reply; complete when the worker has ended
}

// anyClient connects to the first node that accepts the connection.
func (q *popQueue) anyClient() net.Conn {
	for ; ; <-time.After(5 * time.Millisecond) {
		for _, p := range q.nodes {
			if conn, err := net.Dial("tcp", p.Addr); err == nil {
				return conn
			}
		}
	}
}

// ask sends a command and reads its reply. After an error there is no reply, and the connection is
// closed.
func ask(conn net.Conn, c *resp.Client, words ...string) (resp.Value, error) {
	_ = conn.SetDeadline(time.Now().Add(kit.ReplyTimeout))
	return c.Do(words...)
}

func (q *popQueue) push() {
	conn := q.anyClient()
	c := resp.NewClient(conn)
	for job := 0; !q.stop.Load(); job++ {
		v, err := ask(conn, c, "LPUSH", q.key, strconv.Itoa(job))
		if err != nil {
			_ = conn.Close()
			conn = q.anyClient()
			c = resp.NewClient(conn)
		}
		q.mu.Lock()
		q.answered[job] = err == nil && v.Err() == nil
		q.mu.Unlock()
	}
	_ = conn.Close()
	q.pushed.Store(true)
}

// work takes jobs until the pusher has ended and no job is left. It checks each gap in their order.
func (q *popQueue) work() {
	conn := q.anyClient()
	c := resp.NewClient(conn)
	last, doubts := -1, 0 // the previous job, and the BRPOPs since then that may have taken one
	for {
		ending := q.pushed.Load()
		v, err := ask(conn, c, "BRPOP", q.key, "1")
		switch {
		case err != nil:
			_ = conn.Close()
			conn = q.anyClient()
			c = resp.NewClient(conn)
			doubts++
		case v.Err() != nil && strings.HasPrefix(v.Err().Error(), "INDOUBT "):
			doubts++
		case v.Err() != nil:
			<-time.After(5 * time.Millisecond) // BRPOP was not carried out
		case v.IsNull() && ending:
			q.gap(last, len(q.answered), doubts)
			_ = conn.Close()
			return
		case !v.IsNull():
			job, _ := strconv.Atoi(string(v.Elems[1].Text))
			q.gap(last, job, doubts)
			last, doubts = max(last, job), 0
			q.got.Add(1)
		}
	}
}

// gap checks the jobs that are missing between two received ones.
func (q *popQueue) gap(before, job, doubts int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var missing []int
	for i := before + 1; i < job; i++ {
		if q.answered[i] {
			missing = append(missing, i)
		}
	}
	if job <= before && q.answered[job] {
		q.t.Errorf("%s: job %d came after %d", q.key, job, before)
	}
	if len(missing) > doubts {
		q.t.Errorf("%s: between the jobs %d and %d, %v are missing, and %d BRPOPs got no reply", q.key, before, job, missing, doubts)
	}
	q.lost += len(missing)
	q.doubts += doubts
}

// TestPopsKills kills or stops the leader again and again while jobs are taken by BRPOP. A job may
// be lost only together with a lost reply, and no job may come twice.
func TestPopsKills(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartTrio(t, kit.PlainBinary, "--cluster-forward", "yes")
	home := c.Nodes[0]
	var queues []*popQueue
	var pushing, working sync.WaitGroup
	for i := range 8 {
		q := &popQueue{t: t, nodes: c.Nodes[:1], key: "q" + strconv.Itoa(i), answered: map[int]bool{}}
		if i%4 == 3 { // the clients of these queues use a node that is killed or stopped
			q.nodes = []*kit.Process{c.Nodes[1], c.Nodes[2], home}
		}
		queues = append(queues, q)
		pushing.Go(q.push)
		working.Go(q.work)
	}
	goOn := func() {
		for _, q := range queues[:3] {
			want := q.got.Load() + 20
			kit.Until(t, "jobs are taken", func() bool { return q.got.Load() >= want })
		}
	}
	for kill := range max(2, *kit.ClusterKills) {
		c.LeadElsewhere(home)
		p := c.Leader()
		goOn()
		if kill%2 == 1 { // a node that was only stopped continues with its waiting clients
			_ = p.Cmd.Process.Signal(syscall.SIGSTOP)
			goOn()
			_ = p.Cmd.Process.Signal(syscall.SIGCONT)
		} else {
			p.Kill()
			goOn()
			p.Restart()
		}
		c.Whole()
	}
	for _, q := range queues {
		q.stop.Store(true)
	}
	pushing.Wait()
	working.Wait()
	lost, doubts := 0, 0
	for _, q := range queues {
		lost += q.lost
		doubts += q.doubts
	}
	t.Logf("%d of %d BRPOPs without a reply had taken a job", lost, doubts)
	c.Same()
}

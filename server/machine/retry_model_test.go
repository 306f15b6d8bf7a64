package machine

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// retryModel is a simple model of a group with VISIBILITY, written after the documentation: a list
// of entries that are looked at one by one.
type retryModel struct {
	nowMS, visibilityMS int64
	backoffMS           []int64
	maxDeliver          int
	next                int // number of the next entry to deliver for the first time
	added               int
	entries             []*retryEntry // pending entries
	dead                []string      // ids of the dead letters, in their order
}

type retryEntry struct {
	n       int // its id is n-0
	owner   string
	count   int
	sinceMS int64 // time of the delivery
	dueMS   int64 // when a retry may be delivered again; 0: the entry is held
}

func (e *retryEntry) id() string { return fmt.Sprintf("%d-0", e.n) }

func (m *retryModel) find(n int) *retryEntry {
	for _, e := range m.entries {
		if e.n == n {
			return e
		}
	}
	return nil
}

func (m *retryModel) drop(e *retryEntry) {
	m.entries = slices.DeleteFunc(m.entries, func(other *retryEntry) bool { return other == e })
}

// spent reports whether e was delivered as often as it may be. If so, e becomes a dead letter.
func (m *retryModel) spent(e *retryEntry) bool {
	if e.count < m.maxDeliver {
		return false
	}
	m.drop(e)
	m.dead = append(m.dead, e.id())
	return true
}

func (m *retryModel) fail(e *retryEntry, atMS int64) {
	if !m.spent(e) {
		e.dueMS = atMS + m.backoffMS[min(max(e.count, 1), len(m.backoffMS))-1]
	}
}

// pass moves the clock. Deliveries that take too long fail meanwhile, the longest held first.
func (m *retryModel) pass(ms int64) {
	for end := m.nowMS + ms; m.nowMS < end; {
		m.nowMS++
		for _, e := range slices.Clone(m.entries) {
			if e.dueMS == 0 && e.sinceMS+m.visibilityMS <= m.nowMS {
				m.fail(e, m.nowMS)
			}
		}
	}
}

func (m *retryModel) deliver(e *retryEntry, owner string) {
	e.owner, e.sinceMS, e.dueMS = owner, m.nowMS, 0
	e.count++
}

// read returns what XREADGROUP COUNT n STREAMS s > delivers.
func (m *retryModel) read(owner string, n int) (ids []string) {
	due := slices.DeleteFunc(slices.Clone(m.entries), func(e *retryEntry) bool { return e.dueMS == 0 || e.dueMS > m.nowMS })
	slices.SortStableFunc(due, func(a, b *retryEntry) int { return cmp.Or(cmp.Compare(a.dueMS, b.dueMS), a.n-b.n) })
	for _, e := range due {
		if len(ids) < n && !m.spent(e) {
			m.deliver(e, owner)
			ids = append(ids, e.id())
		}
	}
	for ; len(ids) < n && m.next <= m.added; m.next++ {
		e := &retryEntry{n: m.next}
		m.deliver(e, owner)
		m.entries = append(m.entries, e)
		ids = append(ids, e.id())
	}
	return ids
}

// pending returns the reply to XPENDING s g - + 1000.
func (m *retryModel) pending() string {
	list := make([]string, len(m.entries))
	slices.SortFunc(m.entries, func(a, b *retryEntry) int { return a.n - b.n })
	for i, e := range m.entries {
		idle := m.nowMS - e.sinceMS
		if e.dueMS > 0 {
			idle = max(m.nowMS-e.dueMS, 0)
		}
		if e.owner == "" {
			idle = -1
		}
		list[i] = fmt.Sprintf("*4[%q, %q, :%d, :%d]", e.id(), e.owner, idle, e.count)
	}
	return fmt.Sprintf("*%d[%s]", len(list), strings.Join(list, ", "))
}

// trace returns a part of the reply to XTRACE s n-0.
func (m *retryModel) trace(n int) string {
	e := m.find(n)
	switch {
	case e != nil && e.dueMS > 0:
		return fmt.Sprintf(`*5[:%d, "retry", "g", %q, :%d]`, e.dueMS, e.owner, e.count)
	case e != nil:
		return fmt.Sprintf(`*5[:%d, "delivered", "g", %q, :%d]`, e.sinceMS, e.owner, e.count)
	case slices.Contains(m.dead, fmt.Sprint(n, "-0")):
		return `"dead-letter", "g", `
	case n >= m.next:
		return `*5[:0, "unread", "g", "", :0]`
	}
	return `*5[:0, "acked", "g", "", :0]`
}

// queue returns the beginning of the reply to XQUEUES MATCH s.
func (m *retryModel) queue() string {
	held := 0
	for _, e := range m.entries {
		if e.dueMS == 0 {
			held++
		}
	}
	return fmt.Sprintf(`*1[*28["key", "s", "group", "g", "unread", :%d, "held", :%d, "retry", :%d, "delayed", :0, "dead-letters", :%d, `,
		m.added-m.next+1, held, len(m.entries)-held, len(m.dead))
}

// entriesOf returns the reply with these entries. Each has the field a with the value b.
func entriesOf(ids []string) string {
	list := make([]string, len(ids))
	for i, id := range ids {
		list[i] = fmt.Sprintf(`*2[%q, *2["a", "b"]]`, id)
	}
	return fmt.Sprintf("*%d[%s]", len(ids), strings.Join(list, ", "))
}

// step makes a random change in the model. It returns the command that does the same, and the reply
// to expect.
func (m *retryModel) step(r *rand.Rand) (command, want string) {
	who, n := fmt.Sprint("c", r.IntN(3)), 1+r.IntN(m.added+1)
	e := m.find(n)
	switch r.IntN(12) {
	case 0, 1:
		m.added++
		return fmt.Sprintf("XADD s %d-0 a b", m.added), fmt.Sprintf("%q", fmt.Sprintf("%d-0", m.added))
	case 2, 3, 4:
		count := 1 + r.IntN(3)
		ids := m.read(who, count)
		want = "*-1"
		if len(ids) > 0 {
			want = fmt.Sprintf(`*1[*2["s", %s]]`, entriesOf(ids))
		}
		return fmt.Sprintf("XREADGROUP GROUP g %s COUNT %d STREAMS s >", who, count), want
	case 5, 6:
		want = ":0"
		if e != nil {
			m.drop(e)
			want = ":1"
		}
		return fmt.Sprintf("XACK s g %d-0", n), want
	case 7:
		want = ":0"
		if e != nil {
			want = ":1"
			m.fail(e, m.nowMS)
		}
		return fmt.Sprintf("XNACK s g FAIL IDS 1 %d-0", n), want
	case 8:
		want = ":0"
		if e != nil {
			want = ":1"
			e.count, e.dueMS = max(e.count-1, 0), m.nowMS
		}
		return fmt.Sprintf("XNACK s g SILENT IDS 1 %d-0", n), want
	case 9:
		want = "*0[]"
		if e != nil && e.owner == who {
			e.sinceMS, e.dueMS = m.nowMS, 0
			want = fmt.Sprintf("*1[%q]", e.id())
		}
		return fmt.Sprintf("XCLAIM s g %s 0 %d-0 JUSTID", who, n), want
	case 10:
		least := int64(r.IntN(2) * 20)
		want = "*0[]"
		if e != nil && m.idle(e) >= least && !m.spent(e) {
			m.deliver(e, who)
			want = entriesOf([]string{e.id()})
		}
		return fmt.Sprintf("XCLAIM s g %s %d %d-0", who, least, n), want
	}
	held := 0
	for _, e := range m.entries {
		if e.owner != who {
			continue
		}
		e.owner = ""
		if e.dueMS == 0 { // otherwise the delivery has failed already
			e.count, e.dueMS = max(e.count-1, 0), m.nowMS
		}
		held++
	}
	return "XGROUP DELCONSUMER s g " + who, fmt.Sprintf(":%d", held)
}

func (m *retryModel) idle(e *retryEntry) int64 {
	if e.dueMS > 0 {
		return max(m.nowMS-e.dueMS, 0)
	}
	return m.nowMS - e.sinceMS
}

// TestRetryModel compares a group with the model, command by command. At the end, the log and a
// snapshot must lead to the same state.
func TestRetryModel(t *testing.T) {
	for seed := range suite.Pick[uint64](10, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			indexGroups(t, seed%2 == 1)
			r := rand.New(rand.NewPCG(seed, 1))
			d := newDialogue(t)
			m := &retryModel{nowMS: d.nowMS, visibilityMS: 50, backoffMS: []int64{10, 40}, maxDeliver: 1 + r.IntN(4), next: 1}
			d.do("XGROUP CREATE s g 0 MKSTREAM")
			d.do(fmt.Sprintf("XGROUP CFGSET s g VISIBILITY 50ms BACKOFF 10ms,40ms MAXDELIVER %d", m.maxDeliver))
			for range 300 {
				if r.IntN(3) == 0 {
					ms := int64(1 + r.IntN(30))
					m.pass(ms)
					d.sleep(ms)
				}
				command, want := m.step(r)
				if got := d.do(command); got != want {
					t.Fatalf("%s\n got %s\nwant %s", command, got, want)
				}
				if got, want := d.do("XPENDING s g - + 1000"), m.pending(); got != want {
					t.Fatalf("after %s\n got %s\nwant %s", command, got, want)
				}
				if got, want := d.do("XQUEUES MATCH s"), m.queue(); !strings.HasPrefix(got, want) {
					t.Fatalf("after %s\n got %s\nwant %s", command, got, want)
				}
				if n := 1 + r.IntN(m.added+1); n <= m.added {
					if got, want := d.do(fmt.Sprintf("XTRACE s %d-0", n)), m.trace(n); !strings.Contains(got, want) {
						t.Fatalf("after %s, %d-0\n got %s\nwant %s", command, n, got, want)
					}
				}
			}
			var dead []string
			for _, part := range strings.Split(d.do("XRANGE {s}:dead - +"), `"dlq-id", "`)[1:] {
				id, _, _ := strings.Cut(part, `"`)
				dead = append(dead, id)
			}
			slices.Sort(dead)
			slices.Sort(m.dead)
			if !slices.Equal(dead, m.dead) {
				t.Errorf("dead letters %q, want %q", dead, m.dead)
			}
		})
	}
}

package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/history"
)

// splitTags are in the first to fourth quarter of the slots.
var splitTags = []string{"{b}", "{c}", "{d}", "{a}"}

// splitLoad is a light load on a list and a stream in each quarter of the slots. RPUSH answers a
// position, so two writers of one slot would give a position twice.
type splitLoad struct {
	b       *backlog
	stop    context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex // guards the fields below
	writes    []splitWrite
	length    map[string]int64 // by list: the highest that was answered
	delivered map[string]bool  // by value
	errors    []string         // all but MOVED
}

type splitWrite struct {
	key, value string
	class      history.Class
	answer     string // position or id
}

func (b *backlog) startSplitLoad(seed uint64) *splitLoad {
	ctx, stop := context.WithCancel(context.Background())
	l := &splitLoad{b: b, stop: stop, length: map[string]int64{}, delivered: map[string]bool{}}
	for _, tag := range splitTags {
		b.must("XGROUP CREATE s" + tag + " g 0 MKSTREAM")
	}
	for i := range 6 {
		l.running.Go(func() {
			rnd := rand.New(rand.NewPCG(seed, uint64(i)))
			k := &client{c: b.Cluster, timeout: 10 * time.Second}
			for n := 0; ctx.Err() == nil; n++ {
				if rnd.IntN(8) == 0 {
					k.away(rnd.IntN(len(b.nodes))) // so that deposed leaders are asked too
				}
				l.step(k, rnd, fmt.Sprintf("%d.%d", i, n))
				<-time.After(time.Duration(rnd.IntN(250)) * time.Millisecond)
			}
		})
	}
	return l
}

// send follows MOVED.
func (l *splitLoad) send(k *client, args ...string) (v resp.Value, class history.Class, err error) {
	for range 3 {
		if v, class, err = k.Do(context.Background(), args...); !strings.HasPrefix(string(v.Text), "MOVED ") {
			break
		}
	}
	return v, class, err
}

func (l *splitLoad) step(k *client, rnd *rand.Rand, value string) {
	tag := splitTags[rnd.IntN(len(splitTags))]
	list, stream := "l"+tag, "s"+tag
	args := [][]string{
		{"RPUSH", list, value}, {"RPUSH", list, value}, {"LLEN", list},
		{"XADD", stream, "*", value, payload(0)[:300]}, {"XADD", stream, "*", value, "v"},
		{"XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "BLOCK", "300", "STREAMS", stream, ">"},
	}[rnd.IntN(6)]
	l.mu.Lock()
	least := l.length[list]
	l.mu.Unlock()
	v, class, err := l.send(k, args...)
	l.mu.Lock()
	defer l.mu.Unlock()
	if args[0] == "RPUSH" || args[0] == "XADD" {
		l.writes = append(l.writes, splitWrite{args[1], value, class, string(v.Text)})
	}
	switch word, _, _ := strings.Cut(string(v.Text), " "); {
	case word == "MOVED":
	case err != nil || v.Err() != nil:
		l.errors = append(l.errors, fmt.Sprint(args[0], " ", err, v.Err()))
		if err == nil && !slices.Contains([]string{"TRYAGAIN", "CLUSTERDOWN", "INDOUBT", "UNBLOCKED"}, word) {
			l.b.t.Errorf("%s of %s: %v", args[0], tag, v.Err())
		}
	case args[1] == list:
		length, _ := v.Int()
		l.length[list] = max(l.length[list], length)
		if length < least {
			l.b.t.Errorf("%s %s answers %d after %d", args[0], list, length, least)
		}
	case len(v.Elems) > 0:
		for _, e := range v.Elems[0].Elems[1].Elems {
			value := string(e.Elems[1].Elems[0].Text)
			if l.delivered[value] {
				l.b.t.Errorf("%s of %s was delivered twice", value, stream)
			}
			l.delivered[value] = true
		}
	}
}

func (l *splitLoad) end() {
	l.stop()
	l.running.Wait()
}

// judge ends the load, and compares the answers with the data.
func (l *splitLoad) judge() {
	l.end()
	b, found := l.b, map[string]string{}
	note := func(value []byte, answer string) {
		if found[string(value)] != "" {
			b.t.Errorf("%s is there twice", value)
		}
		found[string(value)] = answer
	}
	for _, tag := range splitTags {
		for i, e := range b.must("LRANGE l" + tag + " 0 -1").Elems {
			note(e.Text, strconv.Itoa(i+1))
		}
		for _, e := range b.must("XRANGE s" + tag + " - +").Elems {
			note(e.Elems[1].Elems[0].Text, string(e.Elems[0].Text))
		}
	}
	done := 0
	for _, w := range l.writes {
		if w.class == history.Done {
			done++
		}
		if at := found[w.value]; w.class == history.Done && at != w.answer || w.class == history.Refused && at != "" {
			b.t.Errorf("%s of %s was answered %q, and is at %q", w.value, w.key, w.answer, at)
		}
	}
	for value := range l.delivered {
		if found[value] == "" {
			b.t.Errorf("%s was delivered, and is lost", value)
		}
	}
	if done == 0 {
		b.t.Error("no write was answered")
	}
	b.agreeOnShards()
}

// agreeOnShards waits until all replicas of each shard have one state, without keys of other
// shards.
func (b *backlog) agreeOnShards() {
	b.t.Helper()
	var lacking string
	defer func() {
		if lacking != "" {
			b.t.Log(lacking)
		}
	}()
	b.until("all replicas agree", func() bool {
		lacking = b.disagreement()
		return lacking == ""
	})
}

func (b *backlog) disagreement() string {
	shards := b.Leader().life().member.View().Shards
	for at, sh := range shards {
		var digests []string
		for _, n := range b.nodes {
			p := n.life()
			if v := p.member.View(); len(v.Shards) != len(shards) || v.Split.To != 0 || len(p.member.Groups()) != len(shards) {
				return fmt.Sprintf("%s knows of %d shards and the split %v", n.name, len(v.Shards), v.Split)
			}
			g := p.member.Group(sh.Group)
			if g.SnapshotDue() {
				return fmt.Sprintf("%s owes a snapshot of shard %d", n.name, sh.Group)
			}
			p.ex.Lock()
			m := p.node.Machines[at]
			own := m.Slots()
			for _, tag := range splitTags {
				if slot := machine.Slot([]byte(tag)); own != nil && !own.Has(slot) && m.CountKeysInSlot(slot) > 0 {
					b.t.Errorf("shard %d has keys of slot %d on %s", sh.Group, slot, n.name)
				}
			}
			if g.Applied() > 0 || m.Len(0) > 0 {
				digests = append(digests, fmt.Sprintf("%s %x", own, m.Digest()))
			}
			p.ex.Unlock()
		}
		if len(digests) != min(3, len(b.nodes)) || slices.Min(digests) != slices.Max(digests) {
			return fmt.Sprintf("shard %d has the states %q", sh.Group, digests)
		}
	}
	return ""
}

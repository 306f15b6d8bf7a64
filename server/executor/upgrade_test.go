package executor_test

import (
	"net"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// atLevel returns a cluster of a feature level with one shard, which this node leads. The node
// "old" has the level oldest, and the others have the newest.
func atLevel(t *testing.T, level, oldest int, changes ...func(*session.Topology)) *session.Topology {
	t.Helper()
	top := *cluster(t, self)
	top.Level, top.Nodes[second].Name, top.Nodes[second].Level = level, "old", oldest
	top.Nodes[self].Level, top.Nodes[third].Level = machine.NewestLevel, machine.NewestLevel
	for _, change := range changes {
		change(&top)
	}
	done, err := session.NewTopology(top)
	if err != nil {
		t.Fatal(err)
	}
	return done
}

func justStarted(t *session.Topology) { t.Healthy, t.Waiting = false, "news" }

func newLeaderAt(t *testing.T, level, oldest int) (*rig, *group) {
	r, g := newReplica(t)
	r.topology(atLevel(t, level, oldest))
	r.ex.Replica(0).Lead(true)
	return r, g
}

// versions returns the highest version of each kind of op in the log.
func (g *group) versions(t *testing.T) map[machine.Kind]int {
	t.Helper()
	highest := map[machine.Kind]int{}
	for _, frame := range g.frames {
		for op := new(machine.Op); len(frame) > 0; {
			rest, err := machine.DecodeOp(frame, op)
			if err != nil {
				t.Fatal(err)
			}
			highest[op.Kind], frame = max(highest[op.Kind], int(frame[1])), rest
		}
	}
	return highest
}

// TestNothingIsLoggedBeforeTheLevelIsKnown: a node can be elected while it still replays the log of
// the members, which shows it every level that the cluster ever had.
func TestNothingIsLoggedBeforeTheLevelIsKnown(t *testing.T) {
	for level := 2; level <= machine.NewestLevel; level++ {
		last, before := newLeaderAt(t, level, level)
		last.talk(`
			a: XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h
			a: XADD s 1-0 f v
			a: XREADGROUP GROUP g w STREAMS s >
			a: XADD later DELAY 1s * f v
			a: SET k v PX 1000`)
		last.round()
		r, g := newReplica(t)
		r.follow(before)
		r.tick(5000)
		for seen := range level + 1 {
			r.topology(atLevel(t, seen, 0, justStarted))
			r.ex.Replica(0).Lead(true)
			r.tick(1000)
			r.round()
		}
		if len(g.frames) > 0 {
			t.Fatalf("level %d: the log has %v before the level is known", level, g.versions(t))
		}
		r.topology(atLevel(t, level, level))
		r.tick(1000)
		r.round()
		got := g.versions(t)
		if v := got[machine.Resumed]; v < min(level, 3) || v > level || got[machine.StreamDue] == 0 || got[machine.Expire] == 0 {
			t.Errorf("level %d: the log has %v", level, got)
		}
	}
}

func TestLeadershipEndsBeforeTheLevelIsKnown(t *testing.T) {
	r, _ := newReplica(t)
	r.topology(atLevel(t, 0, 0, justStarted))
	r.ex.Replica(0).Lead(true)
	r.ex.Replica(0).Lead(false)
	r.topology(atLevel(t, 2, 2))
	r.talk("a: SET k v\na< -CLUSTERDOWN The cluster is down")
}

// TestEveryCommandAtEveryLevel sends the commands of all transcripts to the leader of older nodes.
func TestEveryCommandAtEveryLevel(t *testing.T) {
	commands := transcriptCommands(t)
	for level := 1; level < machine.NewestLevel; level++ {
		r, g := newLeaderAt(t, level, level)
		for _, words := range commands {
			var args [][]byte
			for _, word := range words {
				args = append(args, []byte(word))
			}
			if spec, err := r.ex.Table().Find(args); err != nil || spec.Parse == nil {
				continue
			}
			f := r.client("a")
			f.send(resp.AppendRequest(nil, words...))
			r.tick(1)
			r.locked(func() { r.ex.Drop(f.s) })
			r.clients, r.order = map[string]*fake{}, nil
			r.round()
			for kind, version := range g.versions(t) {
				if version > level {
					t.Errorf("level %d: %q logs %v of version %d", level, words, kind, version)
				}
			}
			g.frames = nil
		}
	}
}

func TestRedriveWithAnOlderNode(t *testing.T) {
	const refused = "-ERR This needs feature level 3 on all nodes, and node old has 2: it must be upgraded first"
	for _, choice := range []string{"GROUP g", "STREAM s", "REASON expired", "TEXT x", "FILTER .n>1"} {
		line := "a: XREDRIVE nokey " + choice + "\n"
		r, _ := newLeaderAt(t, 2, 2)
		r.talk(line + "a< " + refused)
		r.talk("a: MULTI\n" + line + "a: EXEC\na< +OK +QUEUED *1[" + refused + "]")
		r.talk(`a: EVAL "return redis.pcall(unpack(ARGV))" 0 XREDRIVE nokey ` + choice + "\na< " + refused)
		r.talk("a: XREDRIVE nokey\na< :0")
		r.topology(atLevel(t, 3, 3))
		r.talk(line + "a< :0")
	}
}

// TestRedriveWithALargeText: the text never gets into the log, so it is not written ahead.
func TestRedriveWithALargeText(t *testing.T) {
	r := newRig(t)
	f, request := r.client("a"), resp.AppendRequest(nil, "XREDRIVE", "nokey", "TEXT", strings.Repeat("x", 5<<20))
	f.s.Input = len(request)
	f.send(request)
	r.talk("a< :0")
}

// TestRestoreWithTheFirstRelease: release 0.1.0 knows RESTORE, but only strings and streams.
func TestRestoreWithTheFirstRelease(t *testing.T) {
	const tail = `\x09\x00\x00\x00\x00\x00\x00\x00\x00\x00"` + "\n"
	const text, list = `a: RESTORE text 0 "\x00\x01v` + tail, `a: RESTORE list 0 "\x01\x01\x01v` + tail
	r, _ := newLeaderAt(t, 1, 1)
	r.talk(text + list + "a< +OK -ERR This needs feature level 2 on all nodes, and node old has 1: it must be upgraded first")
	r.topology(atLevel(t, 2, 2))
	r.talk(list + "a< +OK")
}

func TestCommandsWaitForTheLevel(t *testing.T) {
	const newest = machine.NewestLevel
	r, _ := newLeaderAt(t, 1, newest)
	r.talk(`
		a: CONFIG SET cluster-hold-timeout 1500
		a: SET k v
		a: SETBIT bits 0 1
		a: PING
		a< +OK +OK
		b: MULTI
		b: SET k w
		b: PFADD seen x
		b: EXEC
		b< +OK +QUEUED +QUEUED
		c: EVAL "return redis.call('PFADD', 'other', 'x')" 0
		tick 1000`)
	r.topology(atLevel(t, 2, newest))
	r.talk("a<\nb<\nc<")
	r.topology(atLevel(t, newest, newest))
	r.talk("a< :0 +PONG\nb< *2[+OK, :1]\nc< :1")
}

// TestLevelThatDoesNotRise: the leader of the meta group may not hear a node that this one hears.
func TestLevelThatDoesNotRise(t *testing.T) {
	r, _ := newLeaderAt(t, 2, machine.NewestLevel)
	r.talk(`
		a: CONFIG SET cluster-hold-timeout 1500
		a: SETBIT bits 0 1
		a< +OK
		tick 1500
		a< -TRYAGAIN The cluster has just begun or been upgraded, and its feature level is about to rise
		b: EVAL "return redis.call('INCR', 'n')" 0
		b< :1`)
}

func TestFollowingNeedsNoMoreThanLevel3(t *testing.T) {
	source, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = source.Close() })
	for level, refused := range map[int]bool{2: true, 3: false} {
		r, _ := newLeaderAt(t, level, level)
		r.locked(func() { _, err = r.node.Host.Follow(strings.Replace(source.Addr().String(), ":", " ", 1)) })
		if (err != nil) != refused {
			t.Errorf("level %d: %v", level, err)
		}
	}
}

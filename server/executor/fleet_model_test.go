package executor_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/tests/suite"
)

// fleetCommands are templates. Each <a|b> stands for one of its texts, KEY for a stream, GRP for a
// group, and ID for a recent entry.
var fleetCommands = []string{
	"XADD KEY <|||DELAY 300ms|TTL 700ms|MAXLEN 3|UNIQUE u> * k <1|2|3>",
	"XADD KEY * k <1|2|3>",
	"XREADGROUP GROUP GRP <c|d> <|COUNT 1|MAXCOUNT 1> <|||NOACK|CLAIM 900> STREAMS s {s}2 > >",
	"XREADGROUP GROUP GRP <c|d> COUNT 1 STREAMS KEY KEY <0|>> >",
	"XREADGROUP GROUP GRP <c|d> STREAMS KEY >",
	"XACK KEY GRP ID ID ID",
	"XACK KEY GRP ID ID ID",
	"XNACK KEY GRP <SILENT|FAIL> IDS 1 ID",
	"XDEL KEY ID",
	"XGROUP CFGSET KEY GRP <KEYORDER yes|KEYORDER no|MAXPENDING 2|MAXPENDING 0|PAUSED yes|PAUSED no|PAUSED no|" +
		"RATE 2/1s|RATE default|FILTER .k==1|KEYTURNS yes|KEYRATE 1/1s|FILTER default|VISIBILITY 2s|VISIBILITY 0>",
}

var (
	fleetChoice = regexp.MustCompile(`<[^>]*>+|\b(KEY|GRP|ID)\b`)
	fleetID     = regexp.MustCompile(`\d{13}-\d+`)
)

// fleetWalk makes random commands for two streams.
type fleetWalk struct {
	*rand.Rand
	ids []string
}

func newFleetWalk(seed int) *fleetWalk {
	return &fleetWalk{rand.New(rand.NewPCG(uint64(seed), 0)), []string{"1-1"}}
}

func (w *fleetWalk) pick(texts ...string) string { return texts[w.IntN(len(texts))] }

func (w *fleetWalk) next() string {
	return fleetChoice.ReplaceAllStringFunc(w.pick(fleetCommands...), func(word string) string {
		switch word {
		case "KEY":
			return w.pick("s", "s", "{s}2")
		case "GRP":
			return w.pick("g0", "g1")
		case "ID":
			return w.pick(w.ids[max(len(w.ids)-8, 0):]...)
		}
		return w.pick(strings.Split(word[1:len(word)-1], "|")...)
	})
}

// run carries out a command, and remembers the ids in its reply.
func (w *fleetWalk) run(f fleet, command string) string {
	reply := f.answerTo(command)
	if reply[0] == '-' {
		f.t.Fatalf("%s: %s", command, reply)
	}
	w.ids = append(w.ids, fleetID.FindAllString(reply, -1)...)
	return reply
}

func fleetGroups(groups int) (setup string) {
	for n := range groups {
		setup += strings.ReplaceAll(`XGROUP CREATE s g# $
			XGROUP CREATE {s}2 g# $ MKSTREAM
			XGROUP CFGSET s g# RETRY yes KEYFIELD k KEYORDER yes MAXDELIVER 2 DLQ {s}2
			XGROUP CFGSET {s}2 g# KEYFIELD k
			`, "#", fmt.Sprint(n))
	}
	return setup
}

func TestUnloggedReadsChangeNoReply(t *testing.T) {
	for seed := range suite.Scale(2, 4, 100) {
		all, few, w := newFleet(t, 7, fleetGroups(2)), newFleet(t, 8, fleetGroups(2)), newFleetWalk(seed)
		for step := range 300 {
			ms := w.Int64N(300)
			all.tick(ms)
			few.tick(ms)
			command := w.next()
			want, got := w.run(all, command), few.answerTo(command)
			for _, key := range []string{"s", "{s}2"} {
				want += all.answerTo("XINFO STREAM " + key + " FULL COUNT 2")
				got += few.answerTo("XINFO STREAM " + key + " FULL COUNT 2")
			}
			if got != want {
				t.Fatalf("seed %d, step %d: %s\n got %s\nwant %s", seed, step, command, got, want)
			}
			few.round()
		}
		few.follower(t)
	}
}

// The streams have enough groups for an index, so a change may wake only the readers of one.
func TestNoReaderMissesAWakeUp(t *testing.T) {
	for seed := range suite.Scale(2, 4, 100) {
		f, w := newFleet(t, 8, fleetGroups(groups.FewGroups+1)), newFleetWalk(seed)
		for step := range 300 {
			f.tick(w.Int64N(300))
			commands := []string{w.next()}
			if w.IntN(3) == 0 {
				commands = []string{"MULTI", w.next(), w.next(), w.next(), "EXEC"}
			}
			for _, command := range commands {
				w.run(f, command)
			}
			f.tick(0) // readers wait for timed work that the commands have made due
			for n, group := range []string{"g0", "g1"} {
				reader := f.client(workerName(n))
				for !reader.parked {
					w.ids = append(w.ids, fleetID.FindAllString(reader.heard(), -1)...)
					f.block(group, n)
				}
				if got := f.answerTo("XREADGROUP GROUP " + group + " probe STREAMS s >"); fleetID.MatchString(got) {
					t.Fatalf("seed %d, step %d: after %q, the reader of %s has missed %s", seed, step, commands, group, got)
				}
			}
		}
		f.follower(t)
	}
}

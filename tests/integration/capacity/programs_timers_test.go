package capacity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// timerSeconds is the duration of the timers in timerKinds.
const timerSeconds = 4

// maxScheduled bounds the streams with a schedule. A shard refuses more than 10,000, and the runs of
// half as many already keep a small machine busy.
const maxScheduled = 5000

// timerKind is timed work that makes a stream, or another one, grow without a command.
type timerKind struct {
	name    string
	options string // of the streams and their groups
	add     string // runs for each stream and message
	start   string // runs for each stream after that
	drained bool   // workers must get all messages in the end
}

var timerKinds = []timerKind{
	{name: "delay", options: "DELETEACKED yes", add: "XADD t:<n> DELAY 4s * f <noise>", drained: true},
	{name: "expiry", options: "TTL 4s EXPIRED DLQ", add: "XADD t:<n> * f <noise>"},
	{
		name:    "visibility",
		options: "VISIBILITY 4s MAXDELIVER 1",
		add:     "XADD t:<n> * f <noise>",
		start:   "XREADGROUP GROUP g w STREAMS t:<n> >",
	},
	{
		name:    "schedule",
		options: "DELETEACKED yes",
		add:     "XADD t:<n> * f v",
		start:   "XSCHEDULE SET t:<n> often EVERY 500ms * f <noise>",
	},
}

// program returns a fixed program whose messages take half of the container.
func (k timerKind) program() clientProgram {
	step := timersStep{timerKind: k, streams: 2000, messages: 8, messageBytes: 4000}
	return clientProgram{containerMiB: 128, steps: []programStep{step}}
}

// timersStep creates many small streams with timers. It lets the timers fire, restarts the server
// beside their work, and removes the streams again.
type timersStep struct {
	timerKind
	streams, messages, messageBytes int
}

func (s timersStep) String() string {
	return fmt.Sprintf("%d streams with %d messages of %d bytes: %s", s.streams, s.messages, s.messageBytes, s.name)
}

func (s timersStep) play(r *programRun) error {
	if s.name == "schedule" {
		s.streams = min(s.streams, maxScheduled)
	}
	before, err := r.digest()
	if err != nil {
		return err
	}
	if _, err := r.must(strings.Fields("XPOLICY SET timers MATCH t:* " + s.options)...); err != nil {
		return err
	}
	added, err := s.create(r)
	if err != nil {
		return err
	}
	if err := r.awaitTimers(); err != nil {
		return err
	}
	if r.judged {
		if err := s.restartAndDrain(r, added); err != nil {
			return err
		}
	}
	// Behind more timed work than the machine can do, each command waits for a turn.
	removal := repeated{command: "DEL [t:<n> {t:<n>}:dead]", times: s.streams/100 + 1, width: 100}
	if _, err := r.send(r.main, removal.commands(0)); err != nil {
		return err
	}
	if _, err := r.must("XPOLICY", "DEL", "timers"); err != nil {
		return err
	}
	return r.wantDigest(before, "the timers of other keys")
}

func (s timersStep) forEach(r *programRun, command string) (accepted int, err error) {
	return r.send(r.main, repeated{command: command, text: textOf(s.messageBytes), times: s.streams}.commands(0))
}

// create returns the number of messages that the server has accepted.
func (s timersStep) create(r *programRun) (added int, err error) {
	if _, err := s.forEach(r, "XGROUP CREATE t:<n> g 0 MKSTREAM"); err != nil || r.refusal != "" {
		return 0, err
	}
	for i := 0; i < s.messages && r.refusal == ""; i++ {
		accepted, err := s.forEach(r, s.add)
		if err != nil {
			return 0, err
		}
		added += accepted
	}
	if s.start != "" {
		_, err = s.forEach(r, s.start)
	}
	return added, err
}

// awaitTimers waits until the clock of the server has passed all timers that are set now.
func (r *programRun) awaitTimers() error {
	start, err := r.clockSeconds()
	if err != nil {
		return err
	}
	kit.Until(r.t, "the timers are due", func() bool {
		var now int
		now, err = r.clockSeconds()
		return err != nil || now > start+timerSeconds+1
	})
	return err
}

func (r *programRun) clockSeconds() (int, error) {
	reply, err := r.must("TIME")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(reply.Elems[0].Text))
}

// restartAndDrain restarts the server. If the kind is drained, workers then finish all the messages
// that are left. They repeat a read that gets OOM.
func (s timersStep) restartAndDrain(r *programRun, left int) error {
	err := r.restart()
	if !s.drained {
		return err
	}
	reads := slices.Collect(repeated{command: "XREADGROUP GROUP g w STREAMS t:<n> >", times: s.streams}.commands(0))
	for left > 0 && err == nil {
		before := left
		kit.Until(r.t, fmt.Sprint("workers get some of ", left, " messages"), func() bool {
			for some := range slices.Chunk(reads, 20) {
				var finished int
				finished, err = r.finishMessages(some)
				if err != nil {
					return true
				}
				left -= finished
			}
			return left < before
		})
	}
	return err
}

// finishMessages sends reads of the group g, and acknowledges what they deliver.
func (r *programRun) finishMessages(reads [][]string) (finished int, err error) {
	for _, words := range reads {
		r.main.Queue(words...)
	}
	if err := r.main.Flush(); err != nil {
		return 0, err
	}
	var acks [][]string
	for range reads {
		reply, err := r.main.Read()
		if err != nil {
			return 0, err
		}
		if reply.Err() != nil && !strings.HasPrefix(string(reply.Text), "OOM") {
			return 0, reply.Err()
		}
		for _, stream := range reply.Elems {
			ack := kit.Words("XACK", string(stream.Elems[0].Text), "g")
			for _, entry := range stream.Elems[1].Elems {
				ack = append(ack, string(entry.Elems[0].Text))
				finished++
			}
			acks = append(acks, ack)
		}
	}
	accepted, err := r.sendBatch(r.main, acks)
	if err == nil && accepted < len(acks) {
		return 0, fmt.Errorf("XACK is refused: %s", r.refusal)
	}
	return finished, err
}

package protocol

import (
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// within plays the steps of a @within. They race a timer of the server, and no test can stop the
// clock of a Redis. A wrong reply in time fails. After a late one, the steps begin again.
func (p *player) within(steps []step) {
	limit := steps[0].within.limit
	captured := maps.Clone(p.captured)
	hang := time.Now().Add(suite.Timeout)
	began := p.st.clock.now()
	for next := 0; next < len(steps); {
		s := &steps[next]
		next++
		err := p.step(s)
		if err == nil || p.st.clock.now().Sub(began) < limit || time.Now().After(hang) {
			p.report(s, err)
			continue
		}
		p.captured = maps.Clone(captured)
		began = p.st.clock.now()
		next = 0
	}
}

// wait gives the server time. It sleeps in pieces, so that a pause of the whole machine uses up
// only one of them.
func wait(d time.Duration) {
	const pieces = 5
	for range pieces {
		time.Sleep(d / pieces)
	}
}

// stepsPerPause is the distance between the steps before which a pausingClock jumps.
const stepsPerPause = 12

// pausingClock shows a server what it would see if the machine paused between some steps. A nil
// pausingClock is the real clock.
type pausingClock struct {
	steps int
	ahead atomic.Int64
}

func (c *pausingClock) now() time.Time {
	if c == nil {
		return time.Now()
	}
	return time.Now().Add(time.Duration(c.ahead.Load()))
}

func (c *pausingClock) beforeStep() {
	if c == nil {
		return
	}
	c.steps++
	if c.steps%stepsPerPause == 0 {
		c.ahead.Add(int64(2 * time.Second))
	}
}

// TestTranscriptPaused finds transcripts that need a quick machine. Each step follows a pause in one
// of the subtests.
func TestTranscriptPaused(t *testing.T) {
	suite.VeryLong(t, "it plays all transcripts a dozen times")
	t.Parallel()
	for first := range stepsPerPause {
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			t.Parallel()
			clock := &pausingClock{}
			s := inprocess.Start(t, server.Options{Clock: clock.now}, "appendonly no", "save ", "enable-debug-command yes")
			p := &kit.Process{T: t, Sock: s.Socket, Log: s.Log}
			for _, d := range readDialogues(t) {
				clock.steps = first
				t.Run(d.name, func(t *testing.T) { play(t, stage{dial: p.Client, clock: clock}, d) })
			}
		})
	}
}

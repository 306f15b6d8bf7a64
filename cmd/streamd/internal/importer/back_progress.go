package importer

import (
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/progress"
)

// backStep describes what Back.Copy is doing, for the progress line. It is immutable.
type backStep struct {
	began       time.Time
	pausedSince time.Time // zero while clients may write
	saving      bool      // the Redis saves; otherwise a round copies keys
	round       int       // from 1
	changed     int64     // number of keys to copy again, or allKeys
	before      int64     // value of Compared when the step began
}

const allKeys = -1

func (b *Back) beginStep(s backStep) {
	s.began = time.Now()
	s.pausedSince = b.source.pausedSince
	s.round = b.rounds
	s.before = b.Compared()
	b.step.Store(&s)
}

// progress returns the progress line for total chosen keys. Any goroutine may call it.
func (b *Back) progress(total int64) string {
	s := b.step.Load()
	if s == nil {
		return "copying"
	}
	return s.text(b.Compared(), total, time.Now())
}

func (s *backStep) text(compared, total int64, now time.Time) string {
	unit := "keys"
	if s.changed != allKeys {
		unit = "changed keys"
		total = s.changed
	}
	text := progress.Text("copied", unit, min(compared-s.before, total), total, now.Sub(s.began))
	if s.saving {
		text = "the target saves the copy"
	}
	if s.pausedSince.IsZero() {
		return fmt.Sprintf("round %d, while clients write: %s", s.round, text)
	}
	return fmt.Sprintf("writes have waited for %v: %s", now.Sub(s.pausedSince).Round(time.Second), text)
}

// announcePause says how long writes will wait. lastRound is the duration of the round before.
func (b *Back) announcePause(lastRound time.Duration) {
	text := fmt.Sprintf("pausing writes for about %v, to copy the last changes", max(lastRound.Round(shortRound), shortRound))
	for _, n := range b.to.Nodes {
		if info, _ := askInfo(n, "persistence"); info["aof_enabled"] == "0" { // save reports an error
			text += ", and then until " + b.redis.name() + " has saved them"
			break
		}
	}
	b.note(text)
}

package queue

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	suspectSilences = 3           // after so many, a message and its neighbours are tested
	testingTime     = time.Second // of one search; a test that falls silent takes longer
	maxSuspects     = 10_000      // nothing else is forgotten, and forgetting only repeats tests
)

// suspects finds the messages that the network cannot carry. They would be read first for ever, and
// block all others, so they are left to VISIBILITY. Until each message of a lost reply is tested,
// all are given back together: the parts of a reply would hold up several workers.
type suspects struct {
	messages map[streamID]*suspect
}

type streamID struct{ stream, id string }

type suspect struct {
	silences int
	tested   bool
	large    bool   // its test fell silent
	left     string // the receipt of the delivery that is left to VISIBILITY
}

func isSilence(err error) bool {
	var failure net.Error
	return errors.As(err, &failure) && failure.Timeout()
}

func (s *suspects) isLeft(stream, id, receipt string) bool {
	m := s.messages[streamID{stream, id}]
	return m != nil && m.left == receipt
}

func (s *suspects) of(d *delivery) *suspect {
	key := streamID{d.source.stream, d.id}
	if s.messages[key] == nil {
		s.messages[key] = &suspect{}
	}
	return s.messages[key]
}

// sift takes the deliveries of one stream that were lost in a silence, and returns those to give back.
func (s *suspects) sift(ctx context.Context, l *link, lost []*delivery) []*delivery {
	if s.messages == nil || len(s.messages) > maxSuspects {
		s.messages = map[streamID]*suspect{}
	}
	suspected := false
	for _, d := range lost {
		m := s.of(d)
		m.silences++
		suspected = suspected || m.large || m.silences >= suspectSilences
	}
	if !suspected || !s.test(ctx, l, lost) {
		return lost
	}
	var rest []*delivery
	for _, d := range lost {
		if m := s.of(d); m.large {
			m.left = d.receipt
			d.source.log.Warn("message never arrives, and is left to VISIBILITY",
				"id", d.id, "fix", "check the MTU of the network")
		} else {
			rest = append(rest, d)
		}
	}
	return rest
}

// test fetches the untested messages one by one, and reports whether it has finished in time.
func (s *suspects) test(ctx context.Context, l *link, lost []*delivery) bool {
	if _, err := l.once(ctx, deliveryCommand("EXTEND", lost)...); err != nil {
		return false // the give-back reports it
	}
	end := time.Now().Add(testingTime)
	for _, d := range lost {
		m := s.of(d)
		if m.tested {
			continue
		}
		_, err := l.once(ctx, "xrange", d.source.stream, d.id, d.id) // a claim would spend an attempt
		if err != nil && !isSilence(err) {
			d.source.log.Warn("cannot test a message whose reply was lost", "id", d.id, "error", err)
			return false
		}
		m.tested = true
		m.large = err != nil
		if m.large || time.Now().After(end) {
			return false
		}
	}
	return true
}

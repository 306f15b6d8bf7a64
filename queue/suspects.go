package queue

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	suspectSilences = 2           // after so many, a message and its neighbours are tested
	maxMisses       = 2           // a single test may fall silent for other reasons
	testingTime     = time.Second // of one search
	maxSuspects     = 10_000      // nothing else is forgotten, and forgetting only repeats tests
)

// suspects finds the messages that the network cannot carry. They would be read first for ever, and
// block all others, so they are left to VISIBILITY. Until each message of a lost reply is tested,
// all are given back together: the parts of a reply would hold up several workers.
type suspects struct {
	messages map[streamID]*suspect
	anyLeft  bool
}

type streamID struct{ stream, id string }

type suspect struct {
	silences int    // of reads
	misses   int    // tests that fell silent
	arrived  bool   // in a test
	left     string // the receipt of the delivery that is left to VISIBILITY
}

func (m *suspect) isLarge() bool { return m.misses >= maxMisses }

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
func (s *suspects) sift(ctx context.Context, l *link, lost []*delivery, mayTest bool) []*delivery {
	if s.messages == nil || len(s.messages) > maxSuspects {
		s.messages = map[streamID]*suspect{}
	}
	suspected := false
	var untested []*delivery
	for _, d := range lost {
		m := s.of(d)
		m.silences++
		suspected = suspected || m.silences >= suspectSilences
		if !m.arrived && !m.isLarge() {
			untested = append(untested, d)
		}
	}
	if len(untested) > 0 && (!suspected || !mayTest || !s.test(ctx, l, lost, untested)) {
		return lost
	}
	var rest []*delivery
	for _, d := range lost {
		if m := s.of(d); m.isLarge() {
			m.left = d.receipt
			s.anyLeft = true
			d.source.log.Warn("message never arrives, and is left to VISIBILITY",
				"id", d.id, "fix", "check the MTU of the network")
		} else {
			rest = append(rest, d)
		}
	}
	return rest
}

// test fetches the untested messages one by one, and reports whether all have arrived in time.
func (s *suspects) test(ctx context.Context, l *link, lost, untested []*delivery) bool {
	if _, err := l.once(ctx, deliveryCommand("EXTEND", lost)...); err != nil {
		return false // the give-back reports it
	}
	end := time.Now().Add(testingTime)
	for _, d := range untested {
		_, err := l.once(ctx, "xrange", d.source.stream, d.id, d.id) // a claim would spend an attempt
		switch {
		case err == nil:
			s.of(d).arrived = true
		case isSilence(err):
			s.of(d).misses++
		default:
			d.source.log.Warn("cannot test a message whose reply was lost", "id", d.id, "error", err)
		}
		if err != nil || time.Now().After(end) {
			return false
		}
	}
	return true
}

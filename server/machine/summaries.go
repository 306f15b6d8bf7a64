package machine

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// Metrics and lists of queues ask the same few questions about all streams again and again. So a
// database divides its hashes into ranges, and remembers a Summary of each range for each recent
// question. A change of a stream only raises the version of its range. Summaries are not part of
// the state, and a database that is never asked has none.

const (
	// maxQuestions bounds the questions that a database remembers.
	maxQuestions = 8
	// maxRangeBits bounds the summaries of one question to 9 MiB.
	maxRangeBits = 16
	// maxPatternBytes bounds the pattern of a remembered question.
	maxPatternBytes = 1 << 10
)

// rangeKeys is about how many keys a range has. Tests lower it.
var rangeKeys = 256

// Rank is the position of a stream in a list.
type Rank struct {
	By  [3]int64 // the first number decides first
	Key string
}

// Compare returns a positive number if r comes before o: it has larger numbers, or the same numbers
// and a smaller key.
func (r *Rank) Compare(o *Rank) int {
	for i := range r.By {
		if r.By[i] > o.By[i] {
			return 1
		} else if r.By[i] < o.By[i] {
			return -1
		}
	}
	return strings.Compare(o.Key, r.Key)
}

// StreamTotals are figures of several streams together.
type StreamTotals struct {
	Streams, Entries, Delayed, Groups, Pending int64
	Lag                                        int64 // lag of the group that is furthest behind

	Ready   int64 // entries that wait for a worker
	Stalled int64 // groups in which a ready entry has waited too long
	Late    int64 // groups with the trouble late or no-consumers
	Paused  int64 // paused groups

	Groupless int64 // streams whose jobs wait for a first group
}

// Add adds the figures of further streams.
func (t *StreamTotals) Add(o *StreamTotals) {
	t.Streams += o.Streams
	t.Entries += o.Entries
	t.Delayed += o.Delayed
	t.Groups += o.Groups
	t.Pending += o.Pending
	t.Lag = max(t.Lag, o.Lag)
	t.Ready += o.Ready
	t.Stalled += o.Stalled
	t.Late += o.Late
	t.Paused += o.Paused
	t.Groupless += o.Groupless
}

// Summary is the result of a question for one range.
type Summary struct {
	Totals  StreamTotals
	best    Rank   // no stream of the range comes before it
	untilMS int64  // from this time on the summary is void
	version uint32 // version of the range when the summary was begun
	ranked  bool   // best is set
}

// Note records an upper bound for the rank of a stream in the range. The bound is valid before
// untilMS.
func (s *Summary) Note(r *Rank, untilMS int64) {
	if !s.ranked || r.Compare(&s.best) > 0 {
		s.best, s.ranked = *r, true
	}
	s.untilMS = min(s.untilMS, untilMS)
}

// Question says which streams a Ranking covers. Equal questions share their summaries.
type Question struct {
	Order   string // names the way in which the Ranker ranks
	Pattern string // the keys must match it
	// Governed says that ranks depend on options. Streams then catch up with the policies first.
	Governed bool
	// OnlyDelayed leaves out the streams without delayed entries.
	OnlyDelayed bool

	reader  fmt.Stringer // Machine.Reader
	rollout uint32       // with Governed: the newest change for all streams
}

// answer has the summaries for one question, one for each range.
type answer struct {
	question Question
	ranges   []Summary
}

// summaries are the answers that a database remembers.
type summaries struct {
	bits     int       // leading bits of a hash that select its range
	versions []uint32  // version of each range
	answers  []*answer // the most recently used comes last
}

// outdate invalidates the summaries that cover the stream with this hash.
func (d *database) outdate(hash uint64) {
	if s := d.summaries; s != nil {
		s.versions[hash>>(64-s.bits)]++
	}
}

// answerTo returns the summaries for a question, nil if they are not worth keeping.
func (d *database) answerTo(q Question) *answer {
	want := min(bits.Len(uint(d.keys.n/rangeKeys)), maxRangeBits)
	if want == 0 {
		d.summaries = nil
	}
	if want == 0 || len(q.Pattern) > maxPatternBytes {
		return nil
	}
	s := d.summaries
	if s == nil || want > s.bits+1 || want < s.bits-1 {
		s = &summaries{bits: want, versions: make([]uint32, 1<<want)}
		d.summaries = s
	}
	i := slices.IndexFunc(s.answers, func(a *answer) bool { return a.question == q })
	if i >= 0 {
		a := s.answers[i]
		s.answers = append(slices.Delete(s.answers, i, i+1), a)
		return a
	}
	if len(s.answers) == maxQuestions {
		s.answers = slices.Delete(s.answers, 0, 1)
	}
	a := &answer{q, make([]Summary, len(s.versions))}
	s.answers = append(s.answers, a)
	return a
}

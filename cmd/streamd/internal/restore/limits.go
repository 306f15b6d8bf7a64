package restore

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Tally counts what a restore brings back, and how much of that the server's limits remove at once.
type Tally struct {
	Keys, Entries               int64
	RemovedKeys, RemovedEntries int64
}

// limits predicts what deadlines, MAXLEN, MAXAGE, MAXBYTES and TTL do to restored keys.
type limits struct {
	Tally
	strict, keepAll bool
	nowMS           int64
	lines           []string // one for each key that a limit affects
}

func newLimits(o Options) *limits {
	return &limits{strict: o.Strict, keepAll: o.KeepAll, nowMS: time.Now().UnixMilli()}
}

// destination describes the limits and entries that a restored key meets on the server.
type destination struct {
	policies                 policy.List
	options                  policy.Values // the stream's options after a merge
	newerEntries, newerBytes int64         // entries on the server that a merge keeps
}

// loss describes what limits remove from one key.
type loss struct {
	wholeKey     bool // the key's deadline has passed
	entries      int64
	options      []policy.Option // the options that remove entries
	due, delayed []stream.ID     // the entries whose own deadline has passed
}

// assess adds a key to the tally. With keepAll it returns the limits to turn off, and otherwise
// nil.
func (l *limits) assess(name keyName, k *machine.KeyImage, to destination) *loss {
	x, entries := &loss{wholeKey: k.DeadlineMS != 0 && k.DeadlineMS <= l.nowMS}, int64(0)
	if k.Stream != nil {
		entries = k.Stream.Len() + k.Stream.NumDelayed()
		x.findDue(k.Stream, l.nowMS)
		_ = bundles.Catch(func() error { // only --allow-damage gets here with a bad bundle
			x.findTrimmed(name.name, k, to, l.nowMS)
			return nil
		})
	}
	l.Entries += entries
	switch {
	case !x.wholeKey && x.entries == 0:
	case l.keepAll:
		l.lines = append(l.lines, x.commands(name, k, to.options)...)
		return x
	case x.wholeKey:
		l.RemovedKeys, l.RemovedEntries = l.RemovedKeys+1, l.RemovedEntries+entries
		l.lines = append(l.lines, fmt.Sprintf("%v: the key expired at %s", name, ShowMoment(k.DeadlineMS)))
	default:
		l.RemovedEntries += x.entries
		l.lines = append(l.lines, fmt.Sprintf("%v: %d of %d entries, by %s", name, x.entries, entries, x.causes(name.name, to)))
	}
	return nil
}

func (x *loss) findDue(s *stream.Stream, nowMS int64) {
	if s.NextDeadline() <= nowMS {
		x.due = s.Clone().TakeDue(nil, nowMS, math.MaxInt)
	}
	for id := range s.DelayedIDs(stream.MinID) {
		if ms, ok := s.DelayedDeadline(id); ok && ms <= nowMS {
			x.delayed = append(x.delayed, id)
		}
	}
	x.entries = int64(len(x.due) + len(x.delayed))
}

// findTrimmed reads the oldest entries, as far as the options in force can remove them.
func (x *loss) findTrimmed(key string, k *machine.KeyImage, to destination, nowMS int64) {
	r, s := to.policies.StreamRules(key, to.options), k.Stream
	if r == nil {
		return
	}
	length, size := s.Len()+to.newerEntries, s.DataBytes()+to.newerBytes
	for c := s.Scan(stream.MinID, stream.MaxID); c.Next(); {
		id := c.ID()
		older := func(ms int64) bool {
			return ms > 0 && ms <= nowMS && id.MS <= uint64(nowMS-ms) && s.LastID().MS >= firstClockMS
		}
		tooMany := !r.Reject && r.MaxLen > 0 && length > r.MaxLen
		tooLarge := !r.Reject && r.MaxBytes > 0 && size > r.MaxBytes && length > 1
		if !tooMany && !tooLarge && !older(r.MaxAgeMS) && !older(r.TTLMS) && !older(r.KeepMS) {
			return
		}
		removed := false
		by := func(o policy.Option, removes bool) {
			removed = removed || removes
			if removes && !slices.Contains(x.options, o) {
				x.options = append(x.options, o)
			}
		}
		if r.TrimMode != policy.Acked || !k.Groups.Needs(id, r.GroupIdleMS > 0) {
			by(policy.MaxLen, tooMany)
			by(policy.MaxAge, older(r.MaxAgeMS))
			by(policy.MaxBytes, tooLarge)
		}
		by(policy.Keep, older(r.KeepMS) && k.Groups.Received(id) && !k.Groups.Needs(id, r.GroupIdleMS > 0))
		deadlineMS, own := s.Deadline(id)
		ttlMS := r.TTLMS
		if _, set := to.options.Get(policy.TTL); !set && ttlMS > 0 && c.HasField(stream.LetterField) {
			queue, _ := field.Get(c.Fields(nil), stream.LetterField)
			ttlMS, _ = to.policies.LetterTTL(key, string(queue))
		}
		by(policy.TTL, !own && id.MS >= firstClockMS && older(ttlMS) && !s.IsExpired(id))
		if !removed {
			continue
		}
		length, size = length-1, size-int64(c.PackedBytes())
		if !own || deadlineMS > nowMS {
			x.entries++
		}
	}
}

func (x *loss) causes(key string, to destination) string {
	var causes []string
	for _, s := range to.policies.Explain(policy.OfStreams, key, "", to.options) {
		if slices.Contains(x.options, s.Option) {
			causes = append(causes, fmt.Sprintf("%v %s (%s)", s.Option, s.Text, s.Source()))
		}
	}
	if len(x.due)+len(x.delayed) > 0 {
		causes = append(causes, "their own TTL")
	}
	return strings.Join(causes, ", ")
}

// commands returns the lines for redis-cli that set the limits again.
func (x *loss) commands(name keyName, k *machine.KeyImage, own policy.Values) (lines []string) {
	key := quoteForCLI(name.name)
	if len(x.options) > 0 {
		line := "XCFGSET " + key
		for _, o := range x.options {
			text, _ := own.Get(o)
			line += fmt.Sprintf(" %v %s", o, cmp.Or(text, policy.Default))
		}
		lines = append(lines, line)
	}
	if x.wholeKey {
		lines = append(lines, fmt.Sprintf("PEXPIREAT %s %d", key, k.DeadlineMS))
	}
	if name.db != 0 && lines != nil {
		lines = slices.Concat([]string{"SELECT " + strconv.Itoa(name.db)}, lines, []string{"SELECT 0"})
	}
	if n := len(x.due) + len(x.delayed); n > 0 {
		lines = append(lines, fmt.Sprintf("# %v: %d of its entries had a TTL of their own, and now stay until they are deleted", name, n))
	}
	return lines
}

func quoteForCLI(word string) string {
	quoted := []byte{'"'}
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			quoted = fmt.Appendf(quoted, `\x%02x`, c)
		} else {
			quoted = append(quoted, c)
		}
	}
	return string(quoted) + `"`
}

// turnOff turns the limits off in a stream, which is nil for other types.
func (x *loss) turnOff(s *stream.Stream) {
	for _, o := range x.options {
		s.SetOptions(s.Options().With(o, o.Row().Default))
	}
	for _, id := range x.due {
		s.SetTerms(id, stream.Terms{DeadlineMS: stream.Forever})
	}
	for _, id := range x.delayed {
		s.SetDelayedTerms(id, stream.Terms{DeadlineMS: stream.Forever})
	}
}

// assessState is assess for all keys of a state. With keepAll it changes them.
func (l *limits) assessState(m *machine.Machine) {
	for db := range m.Databases() {
		l.Keys += m.Len(db)
		var names []string
		m.EachDeadline(db, func(name string, kind machine.ValueType, deadlineMS int64) {
			if kind == machine.TypeStream || deadlineMS != 0 && deadlineMS <= l.nowMS {
				names = append(names, strings.Clone(name))
			}
		})
		slices.Sort(names)
		for _, name := range names {
			k, to := m.ImageOf(db, []byte(name)), destination{policies: m.Policies()}
			if k.Stream != nil {
				to.options = k.Stream.Options()
			}
			if x := l.assess(keyName{db, name}, k, to); x != nil {
				m.Edit(db, []byte(name), x.wholeKey, x.turnOff)
			}
		}
	}
}

// conclude names the keys that limits affect. With strict, that is an error.
func (l *limits) conclude(r Report) error {
	switch {
	case l.lines == nil:
	case l.keepAll:
		r.note("--keep-all turns limits off. These commands set them again, and so remove that data:\n  %s",
			strings.Join(l.lines, "\n  "))
	case l.strict:
		return fmt.Errorf("nothing was restored, because limits would remove data at once:%s\n"+
			"Run the command with --keep-all to restore with these limits off", listed(l.lines))
	default:
		r.note("limits remove data at once:%s", listed(l.lines))
	}
	if l.keepAll && l.Entries > 0 {
		r.note("a worker's --keep, or the option keep of a library, ends the protection of --keep-all, " +
			"and deletes old finished entries at once. While you need them, run workers without it " +
			`(in Django, with "keep": None)`)
	}
	return nil
}

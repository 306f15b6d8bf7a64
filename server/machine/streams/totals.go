package streams

import (
	"fmt"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/totals"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The op that appends an entry also counts it in the totals of its stream. StreamDue ends the
// windows and appends their results to other streams. So each result is added once, whichever node
// leads.

// maxTotals bounds the totals of a stream.
const maxTotals = 64

// TotalWords are the options of XTOTAL SET whose values are the Args of its op, in this order.
var TotalWords = [...]string{"BY", "SUM", "MIN", "MAX", "FILTER"}

func specOf(op *machine.Op) totals.Spec {
	text := func(i int) string { return string(op.Args[i]) }
	spec := totals.Spec{
		WindowMS: op.N[machine.TotalWindowMS], EveryMS: op.N[machine.TotalEveryMS], To: string(op.Destination()),
		By: text(0), Sum: text(1), Min: text(2), Max: text(3), Filter: text(4),
	}
	if spec.Differs() != field.Same && op.UseLevel4() {
		spec.Grammar = field.Revised
	}
	return spec
}

func fitsTotal(op *machine.Op) bool {
	if !fitsName(op) || len(op.Args) != len(TotalWords) || op.AtMS < 0 || op.AtMS > totals.MaxMS {
		return false
	}
	spec := specOf(op)
	if !spec.Valid() {
		return false
	}
	_, err := totals.New("", spec, 0)
	return err == nil
}

func wordsXTotalSet(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key, op.Name)
	w.Add("WINDOW", policy.FormatDuration(op.N[machine.TotalWindowMS]))
	w.Add("EVERY", policy.FormatDuration(op.N[machine.TotalEveryMS]))
	for i, word := range TotalWords {
		if len(op.Args[i]) > 0 {
			w.Add(word, string(op.Args[i]))
		}
	}
	w.Add("TO", string(op.Destination()))
}

var errManyTotals = resp.Error(fmt.Sprintf("ERR the stream has %d totals: XTOTAL DEL removes one", maxTotals))

func applyXTotalSet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, old, err := namedTotal(m, op)
	spec := specOf(op)
	switch why := noGrave(m, op, op.Destination()); {
	case err != nil:
		return machine.Refuse(w, err)
	case old != nil && old.Spec == spec:
		w.OK()
		return 0
	case old != nil && old.SameTexts(spec):
		m.WillChange(o)
		_ = o.Stream.Total(old.Name).SetGrammar(spec.Grammar) // fitsTotal has checked the texts
		invalidateCensus(o)
		w.OK()
		return machine.Changed
	case why != "":
		return machine.Refuse(w, resp.Error(fmt.Sprintf("ERR the results cannot go to '%.128s': %s", op.Destination(), why)).Safe())
	case op.Known > 0 && leadsTo(m, op.DB, spec.To, string(op.Key), op.AtMS):
		return machine.Refuse(w, resp.Error(fmt.Sprintf("ERR the results cannot go to '%.128s': %s", op.Destination(), inCycle)).Safe())
	case o == nil:
		o = m.CreateStream(op.DB, op.Key)
	case old == nil && len(o.Stream.Totals()) >= maxTotals:
		return machine.Refuse(w, errManyTotals)
	default:
		m.WillChange(o)
	}
	t, _ := totals.New(string(op.Name), spec, op.AtMS) // fitsTotal has checked the texts
	o.Stream.PutTotal(t)
	invalidateCensus(o)
	m.Event(op.DB, 't', "xtotal-set", op.Key)
	m.Changed(op.DB, op.Key, machine.Dirty)
	w.OK()
	return machine.Changed
}

// namedTotal finds the stream and the total that op names. Each may be nil.
func namedTotal(m *machine.Machine, op *machine.Op) (o *machine.Object, t *totals.Total, err error) {
	if o, err = lookupStream(m, op.DB, op.Key); o != nil {
		t = o.Stream.Total(string(op.Name))
	}
	return o, t, err
}

func applyXTotalDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, t, err := namedTotal(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if t == nil {
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	o.Stream.DeleteTotal(t.Name)
	invalidateCensus(o)
	m.Event(op.DB, 't', "xtotal-del", op.Key)
	m.Changed(op.DB, op.Key, machine.Dirty)
	w.Int(1)
	return machine.Changed
}

// addToTotals counts the newest entry of o, which has these fields. The entry counts at the time in
// its id, but not before fromMS.
func addToTotals(m *machine.Machine, o *machine.Object, fields [][]byte, fromMS int64) {
	if o.Stream.Totals() == nil {
		return
	}
	x, ms := scratchOf(m), max(timeOf(o.Stream.LastID()), fromMS)
	x.fields = fields
	x.totalReader.Share(memoOf(m, o))
	for _, t := range o.Stream.Totals() {
		t.Add(&x.totalReader, &x.fields, ms)
	}
	x.fields = nil
	m.Spend(len(o.Stream.Totals()) + x.totalReader.TakeSteps())
}

// totalsDue returns when a window of o ends that has results.
func totalsDue(o *machine.Object) int64 {
	next := int64(machine.Never)
	for _, t := range o.Stream.Totals() {
		next = min(next, t.Due())
	}
	return next
}

// closeWindows adds the results of the windows that have ended at nowMS. It takes about `limit`
// steps at most, and returns how many it took.
func closeWindows(m *machine.Machine, op *machine.Op, o *machine.Object, nowMS, limit int64) (n int64) {
	ways := reachability{m: m, db: op.DB, to: o.Key(), nowMS: op.AtMS}
	for _, t := range o.Stream.Totals() {
		stopped := n < limit && t.Due() <= nowMS && t.To != o.Key() && op.MayCorrect() && ways.from(t.To) && op.UseLevel4()
		n += t.Close(nowMS, limit-n, func(fields [][]byte) {
			key, why := []byte(t.To), inCycle
			switch {
			case stopped:
			case t.EveryMS < t.WindowMS && !op.TakeRoom(fieldBytes(fields), 0):
				why = "memory is short" // other windows free as much as their results take
			default:
				if to, ok := target(m, op, o, key); ok && addNow(m, op, key, to, fields, stream.Terms{}) {
					return
				}
				why = "'" + t.To + "' is not a stream that can take them"
			}
			o.Stream.Counters().LostResults++
			if observer := lossObserver(m, op); observer != nil {
				observer.LostResult()
			}
			m.Event(op.DB, 't', "xtotal-lost", op.Key)
			trouble(m, op.Key, "results of the total '"+t.Name+"' are lost: "+why)
		})
	}
	return n
}

// queryXTotalList answers a map for each total: its name, and its options as XTOTAL SET takes them.
func queryXTotalList(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := readStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Array(0)
		return 0
	}
	w.Array(len(o.Stream.Totals()))
	ways := reachability{m: m, db: op.DB, to: o.Key(), nowMS: m.AsOfMS()}
	for _, t := range o.Stream.Totals() {
		pairs := []string{"name", t.Name, "WINDOW", policy.FormatDuration(t.WindowMS), "EVERY", policy.FormatDuration(t.EveryMS)}
		for i, value := range [...]string{t.By, t.Sum, t.Min, t.Max, t.Filter} {
			if value != "" {
				pairs = append(pairs, TotalWords[i], value)
			}
		}
		pairs = append(pairs, "TO", t.To)
		if ways.from(t.To) {
			pairs = append(pairs, "stopped", inCycle)
		}
		w.Map(len(pairs) / 2)
		for _, text := range pairs {
			w.BulkString(text)
		}
	}
	return 0
}

// queryXTotalNow answers the results that the open window has so far.
func queryXTotalNow(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, t, err := namedTotal(m, op)
	if err == nil && t == nil {
		err = resp.Error(fmt.Sprintf("ERR '%.128s' has no total '%.128s'", op.Key, op.Name)).Safe()
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	openResults(t, m.AsOfMS())(w)
	return 0
}

// longXTotalNow is the LongSpec.Aside of XTOTAL NOW.
func longXTotalNow(m *machine.Machine, op *machine.Op) func() func(*resp.Writer) {
	_, t, _ := namedTotal(m, op)
	if t == nil || t.NumCells() <= machine.PieceSize {
		return nil
	}
	image, nowMS := t.Copy(), m.AsOfMS()
	return func() func(*resp.Writer) { return openResults(image, nowMS) }
}

// openResults computes the reply of XTOTAL NOW, and returns the function that writes it.
func openResults(t *totals.Total, nowMS int64) func(*resp.Writer) {
	var results [][][]byte
	t.EachOpen(nowMS, func(fields [][]byte) { results = append(results, fields) })
	return func(w *resp.Writer) {
		appendItems(w, len(results), true, func(w *resp.Writer) {
			w.Map(len(results[0]) / 2)
			for _, text := range results[0] {
				w.Bulk(text)
			}
			results = results[1:]
		})
	}
}

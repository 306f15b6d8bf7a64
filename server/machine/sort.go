package machine

import (
	"bytes"
	"iter"
	"slices"

	"github.com/streamd/streamd/resp"
)

var sortFlags = []OpFlag{
	{SortDesc, "DESC"},
	{SortAlpha, "ALPHA"},
	{SortAsIs, "BY without `*`"},
	{SortStore, "STORE"},
	{SortScript, "in a script"},
}

var sortKinds = map[Kind]OpSpec{
	Sort: {
		Name:  "SORT",
		Apply: (*Machine).applySort,
		Words: wordsSort,
		Fields2: OpFields{
			Key:      "key",
			Group:    "STORE",
			Consumer: "BY",
			Args:     "GET",
			N0:       "LIMIT offset",
			N1:       "LIMIT count (-1 all)",
		},
		Flags2: sortFlags,
		Long:   longSort,
	},
}

var sortQueries = map[Kind]QuerySpec{SortRO: {Answer: (*Machine).querySort, Long: longSort}}

var longSort = LongSpec{
	Pieces: &PieceSpec{manySorted, nextStored, tookReply, answerReply},
	Plan:   (*Machine).planSort,
	Aside:  (*Machine).longSort,
}

func wordsSort(op *Op, w *Words) {
	w.Bytes(op.Key)
	if op.Flags&SortAsIs != 0 {
		w.Add("BY", "nosort")
	} else if len(op.SortBy()) > 0 {
		w.Add("BY")
		w.Bytes(op.SortBy())
	}
	if op.N[SortOffset] != 0 || op.N[SortCount] != -1 {
		w.Add("LIMIT")
		w.Int(op.N[SortOffset])
		w.Int(op.N[SortCount])
	}
	for _, pattern := range op.Args {
		w.Add("GET")
		w.Bytes(pattern)
	}
	w.Flag(op, SortDesc, "DESC")
	w.Flag(op, SortAlpha, "ALPHA")
	if op.Flags&SortStore != 0 {
		w.Add("STORE")
		w.Bytes(op.Destination())
	}
}

const errSortScore resp.Error = "ERR One or more scores can't be converted into double"

// sortable is an element with the value by which it is sorted.
type sortable struct {
	text   []byte
	weight []byte  // the text to sort by, with ALPHA; nil comes first
	score  float64 // the number to sort by, without ALPHA
}

func (m *Machine) querySort(op *Op, w *resp.Writer) Result {
	all, err := m.sort(op)
	return answerSorted(w, m.sortedRows(op, all), err)
}

func answerSorted(w *resp.Writer, rows [][]byte, err error) Result {
	if err != nil {
		return Refuse(w, err)
	}
	w.Array(len(rows))
	if rest := (textsRest{rows}); rest.Append(w, w.Room()) {
		w.PutOff(&rest)
	}
	return 0
}

// textsRest is the part of a list of texts that is not written yet. The texts never change. A nil
// text is written as a null reply.
type textsRest struct{ texts [][]byte }

// Append implements resp.Rest.
func (r *textsRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); len(r.texts) > 0 && w.Len()-start < limit; r.texts = r.texts[1:] {
		if text := r.texts[0]; text == nil {
			w.Null()
		} else {
			w.Bulk(text)
		}
	}
	return len(r.texts) > 0
}

// applySort carries out SORT. The patterns of BY and GET may name keys that have expired but still
// exist, because their names were not known before the op ran. Such keys count as missing.
func (m *Machine) applySort(op *Op, w *resp.Writer) Result {
	m.readMS = op.AtMS
	if op.Flags&SortStore == 0 {
		return m.querySort(op, w)
	}
	all, err := m.sort(op)
	if err != nil {
		m.readMS = 0
		return Refuse(w, err)
	}
	var l Collection
	if draft, ok := m.Drafted(op).(*sorted); ok && draft.stored != nil {
		l = draft.stored
	} else {
		l = valueTypes[TypeList].ofTexts(m.sortedRows(op, all), &m.params)
	}
	m.readMS = 0
	w.Int(int64(l.Len()))
	if l.Len() == 0 {
		if old := m.Lookup(op.DB, op.Destination()); old != nil {
			m.Delete(op.DB, op.Destination(), old)
			return Changed
		}
		return 0
	}
	m.Store(op.DB, op.Destination(), TypeList, l)
	m.Event(op.DB, 'l', "sortstore", op.Destination())
	return Changed
}

// sort returns copies of the sorted elements. SORT either answers with them or substitutes them
// into the GET patterns.
func (m *Machine) sort(op *Op) (all []sortable, err error) {
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		m.Miss(op.DB, op.Key)
		return nil, nil
	}
	m.Touch(o)
	if draft, ok := m.Drafted(op).(*sorted); ok {
		return draft.all, draft.err
	}
	return m.sortItems(op, &valueTypes[o.kind].sort, m.LiveItems(o))
}

// sortItems returns copies of the elements of a collection that SORT answers, in their order. It
// uses m only if BY looks up keys.
func (m *Machine) sortItems(op *Op, how *sortSpec, items Collection) (all []sortable, err error) {
	if how.Elements == nil {
		return nil, resp.ErrWrongType
	}
	asIs, by, alpha := op.Flags&SortAsIs != 0, op.SortBy(), op.Flags&SortAlpha != 0
	if how.Unordered && asIs && op.Flags&(SortStore|SortScript) != 0 {
		asIs, by, alpha = false, nil, true // a stored result has a definite order
	}
	from, to := op.sortRange(items.Len())
	if asIs {
		return copied(how.Elements(items, from, to, op.Flags&SortDesc != 0), to-from), nil
	}
	all = copied(how.Elements(items, 0, items.Len(), false), items.Len())
	if err := m.weigh(op, all, by, alpha); err != nil {
		return nil, err
	}
	order := sortOrder(alpha)
	if op.Flags&SortDesc != 0 {
		ascending := order
		order = func(a, b sortable) int { return ascending(b, a) }
	}
	if alpha && len(by) > 0 {
		slices.SortStableFunc(all, order) // elements that compare as equal are the same text
	} else {
		slices.SortFunc(all, order)
	}
	return all[from:to], nil
}

// copied returns copies of n elements.
func copied(elements iter.Seq[[]byte], n int) []sortable {
	buf, all := []byte{}, make([]sortable, 0, n) // no text is nil
	for text := range elements {
		if len(text) > cap(buf)-len(buf) {
			buf = make([]byte, 0, max(len(text), 64<<10))
		}
		from := len(buf)
		buf = append(buf, text...)
		all = append(all, sortable{text: buf[from:len(buf):len(buf)]})
	}
	return all
}

// weigh finds the value by which each element is sorted.
func (m *Machine) weigh(op *Op, all []sortable, by []byte, alpha bool) error {
	failed := false
	for i := range all {
		weight, found := all[i].text, true
		if len(by) > 0 {
			weight, found = m.lookupPattern(op, by, all[i].text)
		}
		switch {
		case !found:
		case alpha:
			all[i].weight = weight
		default:
			score, ok := sortScore(op, weight)
			all[i].score, failed = score, failed || !ok
		}
	}
	if failed {
		return errSortScore
	}
	return nil
}

// sortOrder returns the function that compares two elements. Elements with the same score are
// ordered by their texts. With ALPHA, elements with equal weights keep their order.
func sortOrder(alpha bool) func(a, b sortable) int {
	if !alpha {
		return func(a, b sortable) int {
			switch {
			case a.score < b.score:
				return -1
			case a.score > b.score:
				return 1
			}
			return bytes.Compare(a.text, b.text)
		}
	}
	return func(a, b sortable) int {
		if (a.weight == nil) != (b.weight == nil) {
			if a.weight == nil {
				return -1
			}
			return 1
		}
		return bytes.Compare(a.weight, b.weight)
	}
}

// sortedRows returns what the GET patterns find for each element. Without GET it returns the
// elements.
func (m *Machine) sortedRows(op *Op, all []sortable) [][]byte {
	rows := make([][]byte, 0, len(all)*max(len(op.Args), 1))
	for i := range all {
		if len(op.Args) == 0 {
			rows = append(rows, all[i].text)
		}
		for _, pattern := range op.Args {
			value, _ := m.lookupPattern(op, pattern, all[i].text)
			rows = append(rows, value)
		}
	}
	return rows
}

// lookupPattern substitutes text for the first `*` of a pattern, and returns a copy of the string
// at the resulting key. If the pattern has `->`, it returns the hash field named after the arrow.
// The pattern `#` returns text itself.
func (m *Machine) lookupPattern(op *Op, pattern, text []byte) (value []byte, found bool) {
	if string(pattern) == "#" {
		return text, true
	}
	star := bytes.IndexByte(pattern, '*')
	if star < 0 {
		return nil, false
	}
	tail, field := pattern[star+1:], []byte(nil)
	if arrow := bytes.Index(tail, []byte("->")); arrow >= 0 && arrow+2 < len(tail) {
		tail, field = tail[:arrow], tail[arrow+2:]
	}
	key := append(append(append(m.keyBuf[:0], pattern[:star]...), text...), tail...)
	m.keyBuf = key
	o := m.Lookup(op.DB, key)
	if o == nil {
		m.Miss(op.DB, key)
		return nil, false
	}
	m.Touch(o)
	if field == nil {
		if o.kind != TypeString {
			return nil, false
		}
		return append([]byte{}, o.str...), true
	}
	h, ok := o.Items.(Fields)
	if !ok {
		return nil, false
	}
	value, deadlineMS, found := h.Get(field)
	if !found || deadlineMS != 0 && deadlineMS <= m.readMS {
		return nil, false
	}
	return append([]byte{}, value...), true
}

// sortScore reads a number to sort by. The text ends at the first zero byte, and an empty text is
// 0. Numbers that are too large become infinite. A stored result is replicated, so a plus sign
// and a hexadecimal number need feature level 7 there.
func sortScore(op *Op, text []byte) (score float64, ok bool) {
	if n, isInt := resp.ParseInt(text); isInt { // nearly all texts are integers
		return float64(n), true
	}
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	if len(text) == 0 {
		return 0, true
	}
	if op.Flags&SortStore != 0 && (text[0] == '+' || bytes.ContainsAny(text, "xX")) && !op.UseLevel7() {
		return 0, false
	}
	return resp.ParseDouble(text)
}

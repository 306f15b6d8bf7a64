package machine

import (
	"sync/atomic"

	"github.com/streamd/streamd/resp"
)

const (
	// PieceSize is how many entries, ids or keys one piece handles. Each takes a microsecond or
	// less.
	PieceSize = 1000
	// MostAtOnce is how many entries, ids or keys an op may handle without being divided.
	MostAtOnce = 4 * PieceSize
)

// Pieces carries out a large command in pieces, so that other clients do not wait too long. Each
// piece is an op or a query that a client could have sent, so the log may end after any piece:
// smaller commands could have produced the same state.
//
//	for work := p.Aside(m, nowMS); work != nil; work = p.Aside(m, nowMS) {
//		work(stopped) // without the lock
//	}
//	for op := p.Next(m, nowMS); op != nil; op = p.Next(m, nowMS) {
//		p.Took(m, w, m.Apply(op, w)) // or m.Query; w is a writer of its own
//	}
//	p.Answer(reply)
type Pieces struct {
	rule     *PieceSpec
	Size     int64 // entries, ids or keys of one piece
	whole    Op    // the op that the client asked for
	Piece    Op    // the piece under way
	At       int   // ids or keys of whole that are done
	N        int64 // the number to answer, or the length of the list to answer
	list     resp.Joined
	set      bool       // the list is a set in RESP3
	Ended    bool       // no piece follows
	refusal  resp.Error // error of the first piece
	begun    bool       // a piece was carried out
	Progress any        // state that the functions of the PieceSpec keep between pieces
	draft    *Draft     // for a STORE, which is a single piece
}

// Found is what the pieces of a query have found so far.
type Found interface{ SizeBytes() int }

// PieceSpec says how ops of a kind are divided. For ops that remove elements from one value, use
// Taking. For ops that store a result computed from other values, use StoringArgs or StoringKey.
type PieceSpec struct {
	// Many reports whether op handles more than limit entries, ids or keys. The count may be
	// slightly off.
	Many func(m *Machine, op *Op, limit int64) bool
	// Next makes the next piece. It returns false if there is none.
	Next func(p *Pieces, m *Machine, nowMS int64) bool
	// Took takes the answer of a piece from w. The answer is never an error.
	Took func(p *Pieces, m *Machine, w *resp.Writer, res Result)
	// Answer writes the answer to the whole op.
	Answer func(p *Pieces, w *resp.Writer) Result
}

// firstPieces has the kinds of this package that can be divided. Every other kind handles one key
// or entry, has a constant cost, or must be atomic, like MSET and MGET.
var firstPieces = map[Kind]*PieceSpec{
	Del:    {manyArgs, nextArgs, TookNumber, AnswerNumber},
	Exists: {manyArgs, nextArgs, TookNumber, AnswerNumber},
	Touch:  {manyArgs, nextArgs, TookNumber, AnswerNumber},
	Keys:   {manyKeys, nextKeys, TookKeys, AnswerList},
}

// LongSpec says, for one kind of op, how to carry out a large op without keeping other clients
// waiting too long.
type LongSpec struct {
	// Pieces says how the op is divided; nil: it is carried out whole.
	Pieces *PieceSpec
	// Plan returns the plan for computing the value that the op stores, so that a Draft can be made
	// ahead. It returns nil if the op is small. Observers are not notified of this call.
	Plan func(*Machine, *Op) Plan
	// Aside returns a function that computes the answer to a query without the lock, or nil if the
	// query is small. The returned function in turn returns the function that writes the reply.
	// Both must read only images, never the machine.
	Aside func(*Machine, *Op) func() (answer func(*resp.Writer))
	// Texts says how the op is carried out ahead if it has long texts (made.go); nil: it is never
	// carried out ahead.
	Texts *LongTexts
	// Ahead makes the draft of an op with long arguments in another way than Texts. It returns nil
	// if the op needs none. See Machine.Ahead.
	Ahead func(*Machine, *Op) (d *Draft, work func(stopped *atomic.Bool))
	// Bound lowers the limits of an op that may do less than the client asked for. BoundWoken does
	// so at the end of a wait, when the op is not divided. Either may be nil.
	Bound      func(*Op)
	BoundWoken func(*Machine, *Op)
}

// longSpecs has the LongSpec of each kind, and mayBeLong has the results of MayBeLong. Register
// fills them.
var (
	longSpecs [NumKinds]LongSpec
	mayBeLong [NumKinds]bool
)

func registerLong(k Kind, long LongSpec) {
	if long.Pieces == nil {
		long.Pieces = firstPieces[k]
	}
	longSpecs[k] = long
	mayBeLong[k] = long.Pieces != nil || long.Aside != nil || long.Bound != nil
}

// InPieces divides op into pieces. It returns nil if op is to be carried out whole: because it is
// small, cannot be divided, or will be refused. The pieces take over the lists of op. The texts in
// the lists must not change until Keep has copied them. If the pieces have a draft, call Keep
// before Aside.
func (m *Machine) InPieces(op *Op) *Pieces { return m.divide(op, PieceSize, MostAtOnce) }

// divide is InPieces for pieces of another size. An op is divided only if it handles more than
// `whole` entries, ids or keys.
func (m *Machine) divide(op *Op, size, whole int64) *Pieces {
	rule := longSpecs[op.Kind].Pieces
	if rule == nil || op.Err != nil || !rule.Many(m, op, whole) {
		return nil
	}
	p := &Pieces{rule: rule, whole: *op, Piece: *op, Size: size}
	if drafts(op.Kind) {
		p.draft = &Draft{}
	}
	op.Args, op.IDs, op.Marks, op.Numbers = nil, nil, nil, nil
	return p
}

// MayBeLong reports whether an op of this kind may keep other clients waiting too long. Then
// InPieces, Bound or Aside must look at it.
func (k Kind) MayBeLong() bool { return mayBeLong[k] }

// Bound limits the work of op so that other clients do not wait too long. It is for commands that
// may do less than the client asked for.
func (op *Op) Bound() {
	if bound := longSpecs[op.Kind].Bound; bound != nil {
		bound(op)
	}
}

func boundScan(op *Op) { op.N[ScanCount] = min(op.N[ScanCount], MostAtOnce) }

// LimitRead limits a command that has waited and would now get very many entries. The client
// reads the rest with its next command.
func (m *Machine) LimitRead(op *Op) {
	if bound := longSpecs[op.Kind].BoundWoken; bound != nil {
		bound(m, op)
	}
}

// Aside returns work to do before Next is called, nil if there is none. The work takes long and
// needs no lock. It may end early once stopped is set. Call Aside again when it is done, because
// the data may have changed meanwhile.
func (p *Pieces) Aside(m *Machine, nowMS int64) (work func(stopped *atomic.Bool)) {
	if p.draft == nil {
		return nil
	}
	m.readMS = nowMS
	return p.draft.catchUp(m, &p.whole)
}

// Next returns the next piece, nil if there is none. The piece is valid until Took is called.
func (p *Pieces) Next(m *Machine, nowMS int64) *Op {
	if p.Ended || !p.rule.Next(p, m, nowMS) {
		return nil
	}
	return &p.Piece
}

// HasDraft reports whether Aside may have work.
func (p *Pieces) HasDraft() bool { return p.draft != nil }

// Begun reports whether a piece was carried out.
func (p *Pieces) Begun() bool { return p.begun }

// Over reports whether no piece follows. If it returns false, Next may still return nil.
func (p *Pieces) Over() bool { return p.Ended }

// Took reads from w the answer to the piece that Next returned. w must contain nothing else. If a
// piece after the first is refused, its key or group was deleted meanwhile, and the command ends
// there.
func (p *Pieces) Took(m *Machine, w *resp.Writer, res Result) {
	if res&Refused == 0 {
		p.rule.Took(p, m, w, res)
	} else {
		p.Ended = true
		if !p.begun {
			p.refusal = w.LastError
		}
	}
	p.begun = true
}

// Answer writes the answer to the whole command. The result may be Empty or Refused, as with Apply
// and Query.
func (p *Pieces) Answer(w *resp.Writer) Result {
	if p.refusal != "" {
		return Refuse(w, p.refusal)
	}
	return p.rule.Answer(p, w)
}

// Keep copies the texts of the command, so that p can outlive the request. Call it before Aside, or
// between Took and Next.
func (p *Pieces) Keep() {
	op := &p.whole
	size := len(op.Key) + len(op.Group) + len(op.Consumer)
	for _, arg := range op.Args {
		size += len(arg)
	}
	buf := make([]byte, 0, size)
	own := func(text *[]byte) {
		if *text != nil {
			at := len(buf)
			buf = append(buf, *text...)
			*text = buf[at:len(buf):len(buf)]
		}
	}
	own(&op.Key)
	own(&op.Group)
	own(&op.Consumer)
	for i := range op.Args {
		own(&op.Args[i])
	}
	p.Piece.Key, p.Piece.Group, p.Piece.Consumer, p.Piece.Args = op.Key, op.Group, op.Consumer, op.Args
}

// Whole returns the op that the client asked for. A change must not affect its answer.
func (p *Pieces) Whole() *Op { return &p.whole }

// SizeBytes returns about how much memory p takes.
func (p *Pieces) SizeBytes() int {
	size := 24*len(p.whole.Args) + 16*len(p.whole.IDs) + p.list.Size()
	if p.Piece.Found != nil {
		size += p.Piece.Found.SizeBytes()
	} else if found, ok := p.Progress.(Found); ok {
		size += found.SizeBytes()
	}
	return size
}

func TookNumber(p *Pieces, _ *Machine, w *resp.Writer, _ Result) {
	n, _ := w.HeadAt(0)
	p.N += n
}

func AnswerNumber(p *Pieces, w *resp.Writer) Result {
	w.Int(p.N)
	return 0
}

func TookList(p *Pieces, _ *Machine, w *resp.Writer, _ Result) {
	n, first := w.HeadAt(0)
	p.N += n
	p.list.Take(w, first)
}

func AnswerList(p *Pieces, w *resp.Writer) Result {
	if p.set {
		w.Set(int(p.N))
	} else {
		w.Array(int(p.N))
	}
	p.list.WriteTo(w)
	return 0
}

package machine

import (
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
)

// PackedLimits has the sizes up to which values have their packed form. Settings of the same names
// set them, as in Redis. Clients see the form in OBJECT ENCODING and in the order of elements. The
// fields are in the order of packedNames.
type PackedLimits struct {
	ListSize    int64 // list-max-listpack-size: elements of a node, or -1 … -5 for 4 to 64 KiB
	HashEntries int64 // hash-max-listpack-entries
	HashValue   int64 // hash-max-listpack-value, bytes
	Intset      int64 // set-max-intset-entries
	SetEntries  int64 // set-max-listpack-entries
	SetValue    int64 // set-max-listpack-value
	ZSetEntries int64 // zset-max-listpack-entries
	ZSetValue   int64 // zset-max-listpack-value
}

var packedNames = [...]string{
	"list-max-listpack-size", "hash-max-listpack-entries", "hash-max-listpack-value", "set-max-intset-entries",
	"set-max-listpack-entries", "set-max-listpack-value", "zset-max-listpack-entries", "zset-max-listpack-value",
}

// DefaultPacked returns the default limits of Redis.
func DefaultPacked() PackedLimits {
	return PackedLimits{
		ListSize:    -2,
		HashEntries: 512,
		HashValue:   64,
		Intset:      512,
		SetEntries:  128,
		SetValue:    64,
		ZSetEntries: 128,
		ZSetValue:   64,
	}
}

func (l *PackedLimits) all() [len(packedNames)]*int64 {
	return [...]*int64{&l.ListSize, &l.HashEntries, &l.HashValue, &l.Intset, &l.SetEntries, &l.SetValue, &l.ZSetEntries, &l.ZSetValue}
}

// names returns name/value pairs for the limits that differ from the defaults of Redis.
func (l PackedLimits) names() (list [][]byte) {
	usual := DefaultPacked()
	for i, n := range l.all() {
		if *n != *usual.all()[i] {
			list = append(list, []byte(packedNames[i]), strconv.AppendInt(nil, *n, 10))
		}
	}
	return list
}

// readPacked parses the result of PackedLimits.names. ok is false if list is malformed.
func readPacked(list [][]byte) (l PackedLimits, ok bool) {
	l = DefaultPacked()
	if len(list)%2 != 0 {
		return l, false
	}
	for i := 0; i < len(list); i += 2 {
		at := slices.Index(packedNames[:], string(list[i]))
		n, isInt := resp.ParseInt(list[i+1])
		if at < 0 || !isInt {
			return l, false
		}
		*l.all()[at] = n
	}
	return l, true
}

// NewParams builds Params from the values of the settings. The values are in the order of the
// fields of Params and PackedLimits.
func NewParams(numbers [4]int64, packed [len(packedNames)]int64) Params {
	p := Params{
		NodeMaxBytes: numbers[ParamNodeMaxBytes], NodeMaxEntries: numbers[ParamNodeMaxEntries],
		IdmpDuration: numbers[ParamIdmpDurationS], IdmpMaxsize: numbers[ParamIdmpMaxSize],
	}
	for i, n := range p.Packed.all() {
		*n = packed[i]
	}
	return p
}

// SetParamsOp makes op an op that sets the parameters of a machine.
func (p *Params) SetParamsOp(op *Op) {
	op.Kind, op.N, op.Args = SetParams, p.list(), p.Packed.names()
}

// applySetParams sets the parameters. It refuses negative values, except for the size of lists.
func (m *Machine) applySetParams(op *Op, w *resp.Writer) Result {
	for _, n := range op.N {
		if n < 0 {
			return Refuse(w, resp.ErrOutOfRange)
		}
	}
	p := NewParams(op.N, [len(packedNames)]int64{})
	p.Packed, _ = readPacked(op.Args)
	w.OK()
	if p == m.params {
		return 0
	}
	m.params = p
	return Changed
}

func (p Params) list() [4]int64 {
	return [4]int64{
		ParamNodeMaxBytes: p.NodeMaxBytes, ParamNodeMaxEntries: p.NodeMaxEntries,
		ParamIdmpDurationS: p.IdmpDuration, ParamIdmpMaxSize: p.IdmpMaxsize,
	}
}

// Params returns the settings that the outcome of ops depends on.
func (m *Machine) Params() Params { return m.params }

// Limits returns the sizes up to which values have their packed form.
func (m *Machine) Limits() *PackedLimits { return &m.params.Packed }

package lua

import (
	"fmt"
	"math"
	"unsafe"
)

// Kind is the type of a value.
type Kind uint8

// The kinds.
const (
	NilKind Kind = iota
	BoolKind
	NumberKind
	StringKind
	TableKind
	FunctionKind
	UserKind
)

// String returns the name that Lua's function `type` gives.
func (k Kind) String() string {
	return [...]string{"nil", "boolean", "number", "string", "table", "function", "userdata"}[k]
}

// Value is a value of Lua. It takes two words and needs no allocation. The zero value is nil.
//
//	           p                 bits
//	nil        nil               0
//	false      nil               BoolKind
//	true       &otherMark        BoolKind
//	number     &numberMark       the float64
//	string     its bytes         StringKind, and its length above kindBits
//	others     the object        the Kind
//
// Two strings with the same bytes may differ for ==. Use RawEqual.
type Value struct {
	p    unsafe.Pointer
	bits uint64
}

const kindBits = 8

// Only the addresses of these variables matter.
var numberMark, otherMark byte

// The values that exist once.
var (
	Nil   = Value{}
	False = Value{nil, uint64(BoolKind)}
	True  = Value{unsafe.Pointer(&otherMark), uint64(BoolKind)}
	Null  = Value{unsafe.Pointer(&otherMark), uint64(UserKind)} // the only userdata
)

// Bool returns true or false.
func Bool(b bool) Value {
	if b {
		return True
	}
	return False
}

// Number returns a number.
func Number[N ~int | ~int8 | ~int32 | ~int64 | ~uint8 | ~uint64 | ~float32 | ~float64](n N) Value {
	return number(float64(n))
}

func number(f float64) Value { return Value{unsafe.Pointer(&numberMark), math.Float64bits(f)} }

// String returns a string.
func String(s string) Value {
	if s == "" {
		return Value{unsafe.Pointer(&otherMark), uint64(StringKind)}
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), uint64(len(s))<<kindBits | uint64(StringKind)}
}

// Bytes returns a string without copying b. The caller must not change b afterwards.
func Bytes(b []byte) Value { return String(unsafe.String(unsafe.SliceData(b), len(b))) }

// Kind returns the type of v.
func (v Value) Kind() Kind {
	if v.isNumber() {
		return NumberKind
	}
	return Kind(v.bits)
}

func (v Value) isNumber() bool { return v.p == unsafe.Pointer(&numberMark) }
func (v Value) is(k Kind) bool { return Kind(v.bits) == k && !v.isNumber() }
func (v Value) float() float64 { return math.Float64frombits(v.bits) }
func (v Value) text() string   { return unsafe.String((*byte)(v.p), v.bits>>kindBits) }

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v == Value{} }

// IsTrue reports whether v is neither nil nor false.
func (v Value) IsTrue() bool { return v.p != nil }

// AsNumber returns v if it is a number.
func (v Value) AsNumber() (f float64, ok bool) {
	if v.isNumber() {
		return v.float(), true
	}
	return 0, false
}

// AsString returns v if it is a string. The bytes may change after State.Reset.
func (v Value) AsString() (s string, ok bool) {
	if v.is(StringKind) {
		return v.text(), true
	}
	return "", false
}

// AsTable returns v if it is a table, else nil.
func (v Value) AsTable() *Table {
	if v.is(TableKind) {
		return (*Table)(v.p)
	}
	return nil
}

// AsFunction returns v if it is a function, else nil.
func (v Value) AsFunction() *Function {
	if v.is(FunctionKind) {
		return (*Function)(v.p)
	}
	return nil
}

// newCell returns what a slot holds for a variable that functions share. Programs never see it.
func newCell(v Value) Value { return Value{unsafe.Pointer(&v), uint64(UserKind)} }

func (v Value) cell() *Value { return (*Value)(v.p) }

// RawEqual reports whether two values are equal, without asking metatables.
func RawEqual(a, b Value) bool {
	if a.isNumber() {
		return b.isNumber() && a.float() == b.float()
	}
	return same(a, b)
}

// same is RawEqual for values that are not NaN or -0.
func same(a, b Value) bool { return a.bits == b.bits && (a.p == b.p || sameText(a, b)) }

func sameText(a, b Value) bool { return a.is(StringKind) && !b.isNumber() && a.text() == b.text() }

// String returns what tostring gives without a metatable.
func (v Value) String() string {
	if text, ok := v.ToString(); ok {
		return text
	}
	switch v.Kind() {
	case NilKind:
		return "nil"
	case BoolKind:
		return fmt.Sprint(v.IsTrue())
	case UserKind:
		return "userdata: (nil)"
	}
	return fmt.Sprintf("%s: %p", v.Kind(), v.p)
}

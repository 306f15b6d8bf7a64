package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// source is the part of an operand that a running program needs.
type source struct {
	eval func(L *State) Value // nil: the value is in a slot
	slot int
}

// operand is a compiled expression that has one value.
type operand struct {
	source

	fixed bool // the value is known
	value Value
	name  name
	// late is the local variable that the operand reads, if a call can change it. Such a variable
	// is read after the other operands.
	late *variable
}

func (o source) get(L *State) Value {
	if o.eval == nil {
		return L.stack[L.base+o.slot]
	}
	return o.eval(L)
}

// isLiteral reports whether the script spells the value out, and does not read it from a variable.
func (o operand) isLiteral() bool { return o.fixed && o.name == name{} }

func constant(v Value) operand {
	return operand{source: source{eval: func(*State) Value { return v }}, fixed: true, value: v}
}

func computed(eval func(L *State) Value) operand { return operand{source: source{eval: eval}} }

func inSlot(slot int) operand { return operand{source: source{slot: slot}} }

// member is an operand in a list. It is small, so that a list takes few lines of the cache.
type member struct {
	source
	value Value // used if slot == known
}

// known is the slot of a member whose value needs no computing.
const known = -1

func (o operand) member() member {
	if o.fixed {
		return member{source{slot: known}, o.value}
	}
	return member{source: o.source}
}

func (m *member) get(L *State) Value {
	switch {
	case m.eval != nil:
		return m.eval(L)
	case m.slot == known:
		return m.value
	}
	return L.stack[L.base+m.slot]
}

// pusher is a compiled list of expressions. It pushes their values.
type pusher func(L *State)

func (c *compiler) expr(e ast.Expr) operand {
	c.nest(1)
	defer c.nest(-1)
	switch e := e.(type) {
	case *ast.NilExpr:
		return constant(Nil)
	case *ast.TrueExpr:
		return constant(True)
	case *ast.FalseExpr:
		return constant(False)
	case *ast.StringExpr:
		return constant(String(e.Value))
	case *ast.NumberExpr:
		f, ok := String(e.Value).ToNumber()
		if !ok {
			c.fail(e.Line(), "malformed number near '"+e.Value+"'")
		}
		return constant(number(f))
	case *ast.IdentExpr:
		return c.variable(e)
	case *ast.AttrGetExpr:
		return c.index(e)
	case *ast.TableExpr:
		return c.table(e)
	case *ast.FunctionExpr:
		return c.closure(e, false, nil)
	case *ast.FuncCallExpr:
		k := c.call(e)
		return computed(func(L *State) Value {
			at := L.top
			L.call(k.prepare(L), at, k.site)
			return L.first(at)
		})
	case *ast.Comma3Expr:
		c.useDots(e)
		return computed(func(L *State) Value {
			if all := L.varargs(); len(all) > 0 {
				return all[0]
			}
			return Nil
		})
	}
	return c.operator(e)
}

func (c *compiler) useDots(e *ast.Comma3Expr) {
	c.function.dots = true
	if !c.function.vararg {
		c.fail(e.Line(), "cannot use '...' outside a vararg function near '...'")
	}
}

func (c *compiler) variable(e *ast.IdentExpr) (o operand) {
	v := c.resolve(e.Value)
	if v == nil {
		return c.global(e)
	}
	v.read = true
	if v.fixed {
		o = constant(v.value)
	} else {
		o = c.slotReader(v, e.Line())
		if v.inCell() {
			holder := o
			o = computed(func(L *State) Value { return *holder.get(L).cell() })
		}
	}
	o.name = (name{"upvalue", v.name})
	if v.owner == c.function {
		o.name.origin = "local"
		if v.inCell() {
			o.late = v
		}
	}
	return o
}

func (c *compiler) global(e *ast.IdentExpr) (o operand) {
	c.dynamic = c.dynamic || slices.Contains(environmentNames, e.Value)
	key, at := String(e.Value), c.site(e, name{}, name{})
	if v := c.L.Globals.field(key); c.binds() && !v.IsNil() {
		o = constant(v)
	} else {
		o = computed(func(L *State) Value { return L.index(at, L.fn.Env.Value(), key) })
	}
	o.name = name{"global", e.Value}
	return o
}

// operands compiles the two operands of an operator. Lua reads a local variable on the left only
// after it has evaluated the right side, which may change that variable.
func (c *compiler) operands(left, right ast.Expr) (a, b operand) {
	a, b = c.expr(left), c.expr(right)
	if a.late == nil || b.fixed || b.eval == nil {
		return a, b
	}
	first, second := b.eval, a.eval
	a.eval = func(L *State) Value {
		L.held = first(L)
		return second(L)
	}
	b.eval = func(L *State) Value { return L.held }
	return a, b
}

// fieldName returns the name that errors give to the field with a key.
func fieldName(key ast.Expr) name {
	if text, ok := key.(*ast.StringExpr); ok {
		return name{"field", text.Value}
	}
	return name{"field", "?"}
}

func (c *compiler) index(e *ast.AttrGetExpr) (o operand) {
	left, right := c.operands(e.Object, e.Key)
	object, key, at := left.source, right.source, c.site(e, left.name, name{})
	switch library, k := left.value.AsTable(), right.value; {
	case library != nil && library.Locked && right.fixed && !library.Get(k).IsNil():
		o = constant(library.Get(k))
	case k.is(StringKind):
		o = computed(func(L *State) Value {
			v := object.get(L)
			if t := v.AsTable(); t != nil && t.Meta == nil {
				return t.field(k)
			}
			return L.index(at, v, k)
		})
	default:
		o = computed(func(L *State) Value {
			v, k := object.get(L), key.get(L)
			if t := v.AsTable(); t != nil && t.Meta == nil {
				if found := t.slot(k); found != nil {
					return *found
				}
				return t.field(plain(k))
			}
			return L.index(at, v, k)
		})
	}
	o.name = fieldName(e.Key)
	return o
}

// caller is a compiled call.
type caller struct {
	function member // or the receiver of a method
	args     []member
	rest     pusher // the last argument, if it may have several values
	site     *site
	lookup   *site // where the method is looked up
	method   Value
}

func (c *compiler) call(e *ast.FuncCallExpr) *caller {
	k := &caller{}
	if e.Func != nil {
		function := c.expr(e.Func)
		k.function, k.site = function.member(), c.site(e, function.name, name{})
	} else {
		receiver := c.expr(e.Receiver)
		k.function, k.method = receiver.member(), String(e.Method)
		k.lookup, k.site = c.site(e, receiver.name, name{}), c.site(e, name{"method", e.Method}, name{})
	}
	k.args, k.rest = c.split(e.Args)
	return k
}

// prepare pushes the arguments of the call, and returns the value to call.
func (k *caller) prepare(L *State) Value {
	f := k.function.get(L)
	if k.lookup != nil {
		L.Push(f)
		f = L.index(k.lookup, f, k.method)
	}
	pushAll(L, k.args, k.rest)
	return f
}

func pushAll(L *State, list []member, rest pusher) {
	for i := range list {
		L.Push(list[i].get(L))
	}
	if rest != nil {
		rest(L)
	}
}

// split compiles a list of expressions. rest is nil unless the last one may have several values.
func (c *compiler) split(all []ast.Expr) (list []member, rest pusher) {
	for i, e := range all {
		if i == len(all)-1 && hasSeveral(e) {
			return list, c.several(e)
		}
		list = append(list, c.expr(e).member())
	}
	return list, nil
}

// hasSeveral reports whether an expression may have any number of values.
func hasSeveral(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}

// several compiles a call or `...`.
func (c *compiler) several(e ast.Expr) pusher {
	c.nest(2)
	defer c.nest(-2)
	if dots, ok := e.(*ast.Comma3Expr); ok {
		c.useDots(dots)
		return func(L *State) {
			for _, v := range L.varargs() {
				L.Push(v)
			}
		}
	}
	k := c.call(e.(*ast.FuncCallExpr))
	return func(L *State) {
		at := L.top
		L.call(k.prepare(L), at, k.site)
	}
}

// exactly compiles a list of expressions that pushes n values.
func (c *compiler) exactly(all []ast.Expr, n int) pusher {
	list, rest := c.split(all)
	return func(L *State) {
		top := L.top + n
		pushAll(L, list, rest)
		L.cut(top)
	}
}

// item is a compiled part of a table constructor.
type item struct {
	key, value source
	keyed      bool
}

func (c *compiler) table(e *ast.TableExpr) operand {
	var items []item
	var rest pusher
	at, pairs := c.site(e, name{}, name{}), 0
	for i, f := range e.Fields {
		switch {
		case f.Key != nil:
			key, value := c.operands(f.Key, f.Value)
			items, pairs = append(items, item{key.source, value.source, true}), pairs+1
		case i == len(e.Fields)-1 && hasSeveral(f.Value):
			rest = c.several(f.Value)
		default:
			items = append(items, item{value: c.expr(f.Value).source})
		}
	}
	size := len(items) - pairs
	return computed(func(L *State) Value {
		t, from := L.NewTable(size, pairs), L.top
		for i := range items {
			if it := &items[i]; it.keyed {
				key, value := it.key.get(L), it.value.get(L)
				L.checkKey(at, key)
				L.Set(t, key, value)
			} else {
				L.Push(it.value.get(L))
			}
		}
		if rest != nil {
			rest(L)
		}
		L.storeList(t, from)
		return t.Value()
	})
}

// storeList moves the values from a slot on to the beginning of the list of t.
func (L *State) storeList(t *Table, from int) {
	if n := L.top - from; n > len(t.list) {
		L.setListSize(t, n)
		for i := range t.pairs {
			if p := &t.pairs[i]; t.slot(p.key) != nil {
				p.value = Nil
			}
		}
	}
	copy(t.list, L.stack[from:L.top])
	L.top = from
}

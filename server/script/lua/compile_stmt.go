package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// stmt is a compiled statement.
type stmt func(L *State) signal

// signal says where a program goes on after a statement.
type signal int

const (
	next signal = iota
	broke
	returned   // the values from State.results on are the results
	tailCalled // they are the arguments of State.tail
	firstLabel // this and the higher signals are gotos
)

// sequence returns the statement that carries out some statements in turn.
func sequence(all []stmt) stmt {
	if len(all) == 1 {
		return all[0]
	}
	return func(L *State) signal {
		for _, s := range all {
			if end := s(L); end != next {
				return end
			}
		}
		return next
	}
}

// block compiles statements whose variables end with them.
func (c *compiler) block(all []ast.Stmt) stmt {
	c.openBlock()
	defer c.closeBlock()
	return sequence(c.statements(all, true))
}

// statements compiles the statements of the current block. ends is false if code follows that sees
// their variables.
func (c *compiler) statements(all []ast.Stmt, ends bool) (compiled []stmt) {
	c.nest(2)
	defer c.nest(-2)
	last := len(all) // only labels are from here on
	for ; last > 0; last-- {
		if _, ok := all[last-1].(*ast.LabelStmt); !ok {
			break
		}
	}
	targets := map[signal]int{}
	for i, s := range all {
		if label, ok := s.(*ast.LabelStmt); ok {
			targets[c.label(label.Name, label.Line(), ends && i >= last)] = len(compiled)
		} else {
			compiled = append(compiled, c.statement(s)...)
		}
	}
	if len(targets) == 0 {
		return compiled
	}
	return []stmt{withLabels(compiled, targets)}
}

// withLabels is sequence for a block with labels. targets has the statement after each.
func withLabels(all []stmt, targets map[signal]int) stmt {
	return func(L *State) signal {
		for i := 0; i < len(all); {
			end := all[i](L)
			i++
			if end == next {
				continue
			}
			var here bool
			if i, here = targets[end]; !here {
				return end
			}
		}
		return next
	}
}

func (c *compiler) statement(s ast.Stmt) []stmt {
	var one stmt
	switch s := s.(type) {
	case *ast.LocalAssignStmt:
		return c.local(s)
	case *ast.AssignStmt:
		one = c.assignment(s)
	case *ast.FuncDefStmt:
		one = c.definition(s)
	case *ast.FuncCallStmt:
		k := c.call(s.Expr.(*ast.FuncCallExpr))
		one = func(L *State) signal {
			at := L.top
			L.call(k.prepare(L), at, k.site)
			L.top = at
			return next
		}
	case *ast.DoBlockStmt:
		one = c.block(s.Stmts)
	case *ast.IfStmt:
		one = c.branch(s)
	case *ast.ReturnStmt:
		one = c.result(s)
	case *ast.BreakStmt:
		one = func(*State) signal { return broke }
		if c.function.loops == 0 {
			c.fail(s.Line(), "no loop to break")
		}
	case *ast.GotoStmt:
		j, at := &jump{label: s.Label, line: s.Line(), active: len(c.function.active)}, c.site(s, name{}, name{})
		c.resolveGoto(j)
		one = func(L *State) signal {
			L.poll(at)
			return j.to
		}
	default:
		one = c.loop(s)
	}
	return []stmt{one}
}

func (c *compiler) branch(s *ast.IfStmt) stmt {
	holds, then := c.condition(s.Condition), c.block(s.Then)
	if len(s.Else) == 0 {
		return func(L *State) signal {
			if holds(L) {
				return then(L)
			}
			return next
		}
	}
	otherwise := c.block(s.Else)
	return func(L *State) signal {
		if holds(L) {
			return then(L)
		}
		return otherwise(L)
	}
}

func (c *compiler) result(s *ast.ReturnStmt) stmt {
	if len(s.Exprs) == 1 && hasSeveral(s.Exprs[0]) {
		if e, ok := s.Exprs[0].(*ast.FuncCallExpr); ok {
			return tailCall(c.call(e))
		}
	}
	list, rest := c.split(s.Exprs)
	return func(L *State) signal {
		at := L.top
		pushAll(L, list, rest)
		L.results = at
		return returned
	}
}

func tailCall(k *caller) stmt {
	return func(L *State) signal {
		at := L.top
		v := k.prepare(L)
		if f := v.AsFunction(); f != nil && f.code != nil {
			L.poll(k.site)
			L.tail, L.results = f, at
			return tailCalled
		}
		L.call(v, at, k.site)
		L.results = at
		return returned
	}
}

// initialize returns the statement that gives a variable its first value.
func initialize(v *variable, value operand) stmt {
	slot := v.slot
	if v.inCell() {
		return func(L *State) signal {
			cell := newCell(value.get(L))
			L.stack[L.base+slot] = cell
			return next
		}
	}
	return store(slot, value.source)
}

func store(slot int, value source) stmt {
	return func(L *State) signal {
		v := value.get(L)
		L.stack[L.base+slot] = v
		return next
	}
}

// begin is initialize, but returns no statement if the variable can be a constant.
func (c *compiler) begin(v *variable, value operand) []stmt {
	if c.binds() && value.fixed && !v.assigned {
		v.fixed, v.value = true, value.value
		return nil
	}
	return []stmt{initialize(v, value)}
}

func (c *compiler) local(s *ast.LocalAssignStmt) (compiled []stmt) {
	switch {
	case s.LastLine() != 0: // only `local function` has a last line
		v := c.declare(s.Names[0])
		value := c.closure(s.Exprs[0].(*ast.FunctionExpr), false, v)
		if !v.inCell() {
			return c.begin(v, value)
		}
		return []stmt{initialize(v, constant(Nil)), c.setVariable(v, s.Line(), value)}
	case len(s.Names) == len(s.Exprs):
		var values []operand
		for _, e := range s.Exprs { // they do not see the new variables
			values = append(values, c.expr(e))
		}
		for i, value := range values {
			compiled = append(compiled, c.begin(c.declare(s.Names[i]), value)...)
		}
		return compiled
	}
	push, slot := c.exactly(s.Exprs, len(s.Names)), len(c.function.active)
	return append([]stmt{func(L *State) signal {
		at := L.top
		push(L)
		copy(L.stack[L.base+slot:], L.stack[at:L.top])
		L.top = at
		return next
	}}, c.declareAll(s.Names)...)
}

func (c *compiler) setVariable(v *variable, line int, value operand) stmt {
	v.assigned = true
	holder := c.slotReader(v, line)
	if !v.inCell() {
		return store(holder.slot, value.source)
	}
	return func(L *State) signal {
		v := value.get(L)
		*holder.get(L).cell() = v
		return next
	}
}

// target is the compiled left side of an assignment.
type target struct {
	variable    *variable // nil: a field, or a global
	object, key operand
	site        *site
}

func (c *compiler) target(e ast.Expr) (t target) {
	if field, ok := e.(*ast.AttrGetExpr); ok {
		t.object, t.key = c.expr(field.Object), c.expr(field.Key)
	} else if word := e.(*ast.IdentExpr).Value; c.resolve(word) != nil {
		t.variable = c.resolve(word)
	} else {
		t.object, t.key = computed(func(L *State) Value { return L.fn.Env.Value() }), constant(String(word))
	}
	t.site = c.site(e, t.object.name, name{})
	return t
}

func (c *compiler) definition(s *ast.FuncDefStmt) stmt {
	place := s.Name.Func
	if place == nil {
		place = &ast.AttrGetExpr{Object: s.Name.Receiver, Key: &ast.StringExpr{Value: s.Name.Method}}
		place.SetLine(s.Line())
	}
	t := c.target(place)
	return c.set(t, c.closure(s.Func, s.Name.Func == nil, nil))
}

// set returns the statement that assigns one value. Like each operator, it reads a local variable
// only after the other operands.
func (c *compiler) set(t target, value operand) stmt {
	if t.variable != nil {
		return c.setVariable(t.variable, t.site.line, value)
	}
	object, key, at := t.object, t.key, t.site
	if object.late != nil || key.late != nil {
		return func(L *State) signal {
			o, k, v := object.get(L), key.get(L), value.get(L)
			L.assign(at, object.reread(L, o), key.reread(L, k), v)
			return next
		}
	}
	return func(L *State) signal {
		o, k, v := object.get(L), key.get(L), value.get(L)
		if t := o.AsTable(); t != nil && t.Meta == nil && t.slot(k) != nil {
			*t.slot(k) = v
		} else {
			L.assign(at, o, k, v)
		}
		return next
	}
}

// reread returns the current value of a late operand. For other operands it returns v.
func (o *operand) reread(L *State, v Value) Value {
	if o.late != nil {
		return o.get(L)
	}
	return v
}

// assignment compiles an assignment. With several targets, the tables and keys go on the stack,
// then the values. The targets are assigned from right to left.
func (c *compiler) assignment(s *ast.AssignStmt) stmt {
	targets := make([]target, len(s.Lhs))
	for i, e := range s.Lhs {
		targets[i] = c.target(e)
	}
	if len(targets) == 1 && len(s.Rhs) == 1 {
		return c.set(targets[0], c.expr(s.Rhs[0]))
	}
	var places []member
	push, steps, assigned := c.exactly(s.Rhs, len(targets)), make([]stmt, len(targets)), map[*variable]bool{}
	for i, t := range slices.Backward(targets) {
		assigned[t.variable] = true
		if t.variable == nil {
			for _, o := range []*operand{&t.key, &t.object} {
				places = append(places, o.member())
				if o.late == nil || assigned[o.late] {
					back := len(places) + i + 1 // offset below the values not yet assigned
					*o = computed(func(L *State) Value { return L.stack[L.top-back] })
				}
				o.late = nil
			}
		}
		steps[len(targets)-1-i] = c.set(t, computed((*State).Pop))
	}
	slices.Reverse(places)
	return func(L *State) signal {
		at := L.top
		pushAll(L, places, nil)
		push(L)
		for _, step := range steps {
			step(L)
		}
		L.top = at
		return next
	}
}

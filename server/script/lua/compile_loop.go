package lua

import "github.com/yuin/gopher-lua/ast"

func (c *compiler) loop(s ast.Stmt) stmt {
	c.function.loops++
	defer func() { c.function.loops-- }()
	at := c.site(s, name{}, name{})
	switch s := s.(type) {
	case *ast.WhileStmt:
		holds, body := c.condition(s.Condition), c.block(s.Stmts)
		return func(L *State) signal {
			for holds(L) {
				if end := body(L); end != next {
					return leave(end)
				}
				L.poll(at)
			}
			return next
		}
	case *ast.RepeatStmt:
		c.openBlock()
		defer c.closeBlock()
		body := sequence(c.statements(s.Stmts, false))
		done := c.condition(s.Condition)
		return func(L *State) signal {
			for {
				if end := body(L); end != next || done(L) {
					return leave(end)
				}
				L.poll(at)
			}
		}
	case *ast.NumberForStmt:
		return c.counting(s, at)
	}
	return c.iterating(s.(*ast.GenericForStmt))
}

// leave returns the signal of a loop whose body has ended with a signal.
func leave(end signal) signal {
	if end == broke {
		return next
	}
	return end
}

// loopBody compiles the body of a `for`, and returns the slot of its first variable.
func (c *compiler) loopBody(words []string, all []ast.Stmt) (body stmt, slot int) {
	c.openBlock()
	defer c.closeBlock()
	slot = len(c.function.active)
	boxing := c.declareAll(words)
	return sequence(append(boxing, c.statements(all, true)...)), slot
}

func (c *compiler) counting(s *ast.NumberForStmt, at *site) stmt {
	first, last, by := c.expr(s.Init), c.expr(s.Limit), constant(number(1))
	if s.Step != nil {
		by = c.expr(s.Step)
	}
	body, slot := c.loopBody([]string{s.Name}, s.Stmts)
	return func(L *State) signal {
		a, b, c := first.get(L), last.get(L), by.get(L)
		i, limit, step := L.bound(at, a, "initial value"), L.bound(at, b, "limit"), L.bound(at, c, "step")
		for i = i - step + step; step > 0 && i <= limit || !(step > 0) && limit <= i; i += step { // Lua rounds so too
			L.stack[L.base+slot] = number(i)
			if end := body(L); end != next {
				return leave(end)
			}
			L.poll(at)
		}
		return next
	}
}

func (L *State) bound(at *site, v Value, what string) float64 {
	f, ok := v.ToNumber()
	if !ok {
		L.failAt(at, "'for' %s must be a number", what)
	}
	return f
}

// iteration is a compiled `for … in`.
type iteration struct {
	body       stmt
	slot, vars int
	site       *site
}

func (c *compiler) iterating(s *ast.GenericForStmt) stmt {
	push, it := c.exactly(s.Exprs, 3), iteration{vars: len(s.Names), site: c.site(s, name{}, name{})}
	it.body, it.slot = c.loopBody(s.Names, s.Stmts)
	return func(L *State) signal {
		push(L)
		control, state, f := L.Pop(), L.Pop(), L.Pop()
		switch t := state.AsTable(); {
		case t != nil && it.vars <= 2 && f == Next && control.IsNil():
			return it.pairs(L, t)
		case t != nil && it.vars <= 2 && f == NextIndex && control == number(0):
			return it.list(L, t)
		}
		return it.calls(L, f, state, control)
	}
}

// once runs the body with one or two values.
func (it *iteration) once(L *State, key, value Value) signal {
	L.stack[L.base+it.slot] = key
	if it.vars == 2 {
		L.stack[L.base+it.slot+1] = value
	}
	L.poll(it.site)
	return it.body(L)
}

func (it *iteration) pairs(L *State, t *Table) signal {
	for key, value, at := t.Step(0); !key.IsNil(); key, value, at = t.Step(at) {
		if end := it.once(L, key, value); end != next {
			return leave(end)
		}
	}
	return next
}

func (it *iteration) list(L *State, t *Table) signal {
	for i := 1; !t.At(i).IsNil(); i++ {
		if end := it.once(L, Number(i), t.At(i)); end != next {
			return leave(end)
		}
	}
	return next
}

func (it *iteration) calls(L *State, f, state, control Value) signal {
	for {
		at := L.top
		L.Push(state)
		L.Push(control)
		L.call(f, at, it.site)
		L.cut(at + it.vars)
		copy(L.stack[L.base+it.slot:], L.stack[at:L.top])
		if control = L.first(at); control.IsNil() {
			return next
		}
		if end := it.body(L); end != next {
			return leave(end)
		}
	}
}

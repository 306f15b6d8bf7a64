package lua

import (
	"math"

	"github.com/yuin/gopher-lua/ast"
)

// Each operator has a closure of its own, because a call through a pointer would take longer than
// the calculation.

// test is a compiled condition.
type test func(L *State) bool

func (c *compiler) operator(e ast.Expr) operand {
	switch e := e.(type) {
	case *ast.ArithmeticOpExpr:
		a, b := c.operands(e.Lhs, e.Rhs)
		if v, ok := fold(e.Operator, a, b); ok {
			return constant(v)
		}
		at := c.site(e, a.name, b.name)
		if b.value.isNumber() {
			return computed(withNumber(e.Operator, at, a, b.value.float()))
		}
		return computed(arithmetic(e.Operator, at, a, b))
	case *ast.UnaryMinusOpExpr:
		return c.minus(e)
	case *ast.UnaryLenOpExpr:
		return c.length(e)
	case *ast.StringConcatOpExpr:
		return c.concatenation(e)
	case *ast.LogicalOpExpr:
		a, b, or := c.expr(e.Lhs), c.expr(e.Rhs), e.Operator == "or"
		if a.isLiteral() && a.value.IsTrue() != or {
			return b // Lua drops such a literal, so b must be read as late as it would be alone
		}
		return computed(func(L *State) Value {
			if v := a.get(L); v.IsTrue() == or {
				return v
			}
			return b.get(L)
		})
	case *ast.UnaryNotOpExpr:
		a := c.expr(e.Expr)
		if a.isLiteral() {
			return constant(Bool(!a.value.IsTrue()))
		}
		return computed(func(L *State) Value { return Bool(!a.get(L).IsTrue()) })
	}
	holds := c.condition(e) // a comparison
	return computed(func(L *State) Value { return Bool(holds(L)) })
}

// fold calculates with two literal numbers in the cases in which Lua's compiler does.
func fold(sign string, a, b operand) (Value, bool) {
	if !a.isLiteral() || !b.isLiteral() || !a.value.isNumber() || !b.value.isNumber() {
		return Nil, false
	}
	x, y := a.value.float(), b.value.float()
	result := calculations[sign].of(x, y)
	return number(result), !math.IsNaN(result) && (y != 0 || sign != "/")
}

func arithmetic(sign string, at *site, a, b operand) func(L *State) Value {
	op := calculations[sign]
	switch sign {
	case "+":
		return func(L *State) Value {
			x, y := a.get(L), b.get(L)
			if x.isNumber() && y.isNumber() {
				return number(x.float() + y.float())
			}
			return L.calculate(at, op, x, y)
		}
	case "-":
		return func(L *State) Value {
			x, y := a.get(L), b.get(L)
			if x.isNumber() && y.isNumber() {
				return number(x.float() - y.float())
			}
			return L.calculate(at, op, x, y)
		}
	case "*":
		return func(L *State) Value {
			x, y := a.get(L), b.get(L)
			if x.isNumber() && y.isNumber() {
				return number(x.float() * y.float())
			}
			return L.calculate(at, op, x, y)
		}
	case "/":
		return func(L *State) Value {
			x, y := a.get(L), b.get(L)
			if x.isNumber() && y.isNumber() {
				return number(x.float() / y.float())
			}
			return L.calculate(at, op, x, y)
		}
	case "%":
		return func(L *State) Value {
			x, y := a.get(L), b.get(L)
			if x.isNumber() && y.isNumber() {
				return number(modulo(x.float(), y.float()))
			}
			return L.calculate(at, op, x, y)
		}
	}
	return func(L *State) Value { return L.calculate(at, op, a.get(L), b.get(L)) }
}

// withNumber is arithmetic with a constant on the right.
func withNumber(sign string, at *site, a operand, y float64) func(L *State) Value {
	op := calculations[sign]
	switch sign {
	case "+":
		return func(L *State) Value {
			x := a.get(L)
			if x.isNumber() {
				return number(x.float() + y)
			}
			return L.calculate(at, op, x, number(y))
		}
	case "-":
		return func(L *State) Value {
			x := a.get(L)
			if x.isNumber() {
				return number(x.float() - y)
			}
			return L.calculate(at, op, x, number(y))
		}
	case "*":
		return func(L *State) Value {
			x := a.get(L)
			if x.isNumber() {
				return number(x.float() * y)
			}
			return L.calculate(at, op, x, number(y))
		}
	case "/":
		return func(L *State) Value {
			x := a.get(L)
			if x.isNumber() {
				return number(x.float() / y)
			}
			return L.calculate(at, op, x, number(y))
		}
	case "%":
		return func(L *State) Value {
			x := a.get(L)
			if x.isNumber() {
				return number(modulo(x.float(), y))
			}
			return L.calculate(at, op, x, number(y))
		}
	}
	return func(L *State) Value { return L.calculate(at, op, a.get(L), number(y)) }
}

func (c *compiler) minus(e *ast.UnaryMinusOpExpr) operand {
	a := c.expr(e.Expr)
	if a.isLiteral() && a.value.isNumber() {
		return constant(number(-a.value.float()))
	}
	at, op := c.site(e, a.name, a.name), calculations["minus"]
	return computed(func(L *State) Value {
		x := a.get(L)
		return L.calculate(at, op, x, x)
	})
}

func (c *compiler) length(e *ast.UnaryLenOpExpr) operand {
	a := c.expr(e.Expr)
	at := c.site(e, a.name, name{})
	return computed(func(L *State) Value {
		v := a.get(L)
		if t := v.AsTable(); t != nil {
			return Number(t.Len())
		}
		if !v.is(StringKind) {
			L.blame(at, "get length of", v, false)
		}
		return Number(len(v.text()))
	})
}

func (c *compiler) concatenation(e *ast.StringConcatOpExpr) operand {
	var parts []operand
	var rest ast.Expr = e
	for more, ok := e, true; ok; more, ok = rest.(*ast.StringConcatOpExpr) {
		parts, rest = append(parts, c.expr(more.Lhs)), more.Rhs
	}
	parts = append(parts, c.expr(rest))
	sites := make([]*site, len(parts)-1)
	for i := range sites {
		sites[i] = c.site(e, parts[i].name, parts[i+1].name)
	}
	list := make([]member, len(parts))
	for i, part := range parts {
		list[i] = part.member()
	}
	return computed(func(L *State) Value {
		at := L.top
		pushAll(L, list, nil)
		return L.concatenate(sites, at)
	})
}

func (c *compiler) condition(e ast.Expr) test {
	c.nest(1)
	defer c.nest(-1)
	switch e := e.(type) {
	case *ast.UnaryNotOpExpr:
		inner := c.condition(e.Expr)
		return func(L *State) bool { return !inner(L) }
	case *ast.LogicalOpExpr:
		a, b := c.condition(e.Lhs), c.condition(e.Rhs)
		if e.Operator == "or" {
			return func(L *State) bool { return a(L) || b(L) }
		}
		return func(L *State) bool { return a(L) && b(L) }
	case *ast.RelationalOpExpr:
		a, b := c.operands(e.Lhs, e.Rhs)
		return comparison(e.Operator, c.site(e, name{}, name{}), a, b)
	}
	a := c.expr(e).source
	return func(L *State) bool { return a.get(L).IsTrue() }
}

func comparison(sign string, at *site, left, right operand) test {
	a, b := left.source, right.source
	switch want := sign == "=="; {
	case !want && sign != "~=":
	case right.value.isNumber():
		y := right.value.float()
		return func(L *State) bool {
			x := a.get(L)
			return (x.isNumber() && x.float() == y) == want
		}
	case right.fixed && !right.value.is(TableKind):
		y := right.value
		return func(L *State) bool { return same(a.get(L), y) == want }
	default:
		return func(L *State) bool { return L.equal(at, a.get(L), b.get(L)) == want }
	}
	turned, orEqual := sign[0] == '>', len(sign) == 2
	return func(L *State) bool {
		x, y := a.get(L), b.get(L)
		if turned {
			x, y = y, x
		}
		if x.isNumber() && y.isNumber() {
			return x.float() < y.float() || orEqual && x.float() == y.float()
		}
		return L.less(at, x, y, orEqual)
	}
}

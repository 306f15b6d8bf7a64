package lua

import "fmt"

// usage is what the first pass has found out about a variable.
type usage struct {
	read     bool
	assigned bool // after its declaration
	captured bool // an inner function uses it
}

// variable is a local variable.
type variable struct {
	name  string
	owner *function
	slot  int
	*usage

	fixed bool // the variable has the same value in each run, and needs no slot
	value Value
}

// inCell reports whether the slot of v holds a cell.
func (v *variable) inCell() bool { return v.assigned && v.captured }

// function is a function that is being compiled.
type function struct {
	code
	outer    *function
	active   []*variable // the variables that are visible, by their slots
	upvalues []*variable
	block    *block
	loops    int  // loops around the current statement
	dots     bool // the function uses `...`
	nesting  int  // depth of the current expression or statement
}

// block is a block that is being compiled.
type block struct {
	outer   *block
	active  int // visible variables at its beginning
	labels  map[string]signal
	pending []*jump // gotos whose labels have not come yet
}

// jump is a goto.
type jump struct {
	label  string
	line   int
	active int // visible variables at the goto, or at the block that it has left
	to     signal
}

// declare makes a variable visible, in the next slot.
func (c *compiler) declare(word string) *variable {
	if c.declared == len(c.usages) {
		c.usages = append(c.usages, &usage{})
	}
	f := c.function
	v := &variable{name: word, owner: f, slot: len(f.active), usage: c.usages[c.declared]}
	c.declared++
	f.active, c.visible[word] = append(f.active, v), append(c.visible[word], v)
	f.slots = max(f.slots, len(f.active))
	return v
}

// resolve returns the variable with a name, nil for a global.
func (c *compiler) resolve(word string) *variable {
	all := c.visible[word]
	if len(all) == 0 {
		return nil
	}
	v := all[len(all)-1]
	v.captured = v.captured || v.owner != c.function
	return v
}

// upvalue returns the index of an outer variable among the upvalues of f.
func (f *function) upvalue(v *variable) int {
	for i, known := range f.upvalues {
		if known == v {
			return i
		}
	}
	f.upvalues = append(f.upvalues, v)
	return len(f.upvalues) - 1
}

// maxUpvalues bounds the outer variables of one function. Lua allows 60.
const maxUpvalues = 1000

// slotReader returns the closure that reads the slot or the upvalue of v. For a shared variable
// that is its cell.
func (c *compiler) slotReader(v *variable, line int) operand {
	if v.owner == c.function {
		return inSlot(v.slot)
	}
	i := c.function.upvalue(v)
	if i == maxUpvalues {
		c.fail(line, fmt.Sprintf("function has more than %d upvalues", maxUpvalues))
	}
	return computed(func(L *State) Value { return L.fn.upvalues[i] })
}

func (c *compiler) openBlock() {
	f := c.function
	f.block = &block{outer: f.block, active: len(f.active)}
}

func (c *compiler) closeBlock() {
	f, b := c.function, c.function.block
	for _, v := range f.active[b.active:] {
		c.visible[v.name] = c.visible[v.name][:len(c.visible[v.name])-1]
	}
	f.active, f.block = f.active[:b.active], b.outer
	for _, j := range b.pending {
		if b.outer == nil {
			c.fail(j.line, "no visible label '"+j.label+"' for <goto>")
		}
		j.active = b.active
		c.resolveGoto(j)
	}
}

// resolveGoto gives a goto its label, if the current block has had that label. Otherwise the goto
// waits.
func (c *compiler) resolveGoto(j *jump) {
	b := c.function.block
	j.to = b.labels[j.label]
	if j.to == next {
		b.pending = append(b.pending, j)
	}
}

// label adds a label to the current block, and returns the signal of its gotos. A goto may skip
// declarations only if the label is last in its block.
func (c *compiler) label(word string, line int, last bool) signal {
	b, to := c.function.block, firstLabel+signal(c.labels)
	c.labels++
	if b.labels == nil {
		b.labels = map[string]signal{}
	} else if b.labels[word] != next {
		c.fail(line, "label '"+word+"' already defined")
	}
	b.labels[word] = to
	waiting := b.pending[:0]
	for _, j := range b.pending {
		switch {
		case j.label != word:
			waiting = append(waiting, j)
		case j.active < len(c.function.active) && !last:
			c.fail(j.line, "<goto "+word+"> jumps into the scope of local '"+c.function.active[j.active].name+"'")
		default:
			j.to = to
		}
	}
	b.pending = waiting
	return to
}

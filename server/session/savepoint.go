package session

// savepoint can undo the side effects of the changes since Node.Savepoint: output for clients, and
// the node's own records. Messages and invalidations need no undo steps. They wait in a list until
// the command ends, and a rollback truncates that list.
type savepoint struct {
	on     bool
	steps  []func() // each undoes one action; the last one runs first
	pushes int      // length of Node.pushes.list at the savepoint
	outbox int      // length of Node.outbox at the savepoint
	stats  Stats
}

// undo adds a step that undoes an action. Callers check s.on first, because creating the closure
// has a cost.
func (s *savepoint) undo(step func()) { s.steps = append(s.steps, step) }

// Savepoint begins to record how to undo messages and notes, until Release or Rollback.
func (n *Node) Savepoint() {
	s := &n.saved
	s.on, s.pushes, s.outbox = true, len(n.pushes.list), len(n.outbox)
	s.stats.copyEffects(n.Stats)
}

// Saved reports whether there is a savepoint. If so, code that records something because of a
// change has to call Undo with a function that undoes it.
func (n *Node) Saved() bool { return n.saved.on }

// Undo adds a step that a Rollback runs to undo an action.
func (n *Node) Undo(step func()) { n.saved.undo(step) }

// Release ends the savepoint and keeps everything done since.
func (n *Node) Release() {
	s := &n.saved
	s.on = false
	clear(s.steps)
	s.steps = s.steps[:0]
}

// Rollback ends the savepoint and undoes everything done since. The one exception is MONITOR, which
// still shows the commands that ran.
func (n *Node) Rollback() {
	s := &n.saved
	s.on = false
	for i := len(s.steps) - 1; i >= 0; i-- {
		s.steps[i]()
	}
	n.pushes.dropFrom(s.pushes)
	n.outbox = n.outbox[:s.outbox]
	n.Stats.copyEffects(&s.stats)
	n.Release()
}

package machine

// Spend counts steps of work, see package budget. A loop must call it unless the size of the
// command and its reply bounds the loop's length.
func (m *Machine) Spend(steps int) { m.Meter.Spend(steps) }

// Spent returns the steps of work so far. The effect of an op must not depend on it.
func (m *Machine) Spent() int64 { return m.Meter.Spent() }

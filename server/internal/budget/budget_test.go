package budget

import "testing"

func TestTurnOfAConnection(t *testing.T) {
	for _, c := range []struct {
		steps, bytes, connections int
		over                      bool
	}{
		{TurnSteps - 1, 0, 1, false},
		{TurnSteps, 0, 1, true},
		{TurnSteps / 2, TurnSteps / 2 * StepBytes, 1, true},
		{TurnSteps / 8, 0, 50, true},
		{TurnSteps / 64, 0, 10_000, false},
		{0, TurnSteps*StepBytes - 1, 10_000, false},
	} {
		var m Meter
		m.Spend(7)
		turn := m.Begin()
		m.Spend(c.steps)
		if turn.OverWith(c.bytes, c.connections) != c.over {
			t.Errorf("%+v", c)
		}
	}
}

package streams_test

import (
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
)

// TestLevelOfOptions: an op has the feature level of the newest option that it sets. Older members
// of a cluster do not know the option, and must not get the op.
func TestLevelOfOptions(t *testing.T) {
	key, group := []byte("s"), []byte("g")
	for _, c := range []struct {
		op     machine.Op
		option policy.Option
	}{
		{machine.Op{Logged: machine.Logged{Kind: machine.XCfgSet, Key: key}}, policy.MaxLen},
		{
			machine.Op{
				Logged: machine.Logged{Kind: machine.XGroupCreate, Key: key, Group: group, Flags: machine.GroupDollar},
			},
			policy.MaxDeliver,
		},
		{machine.Op{Logged: machine.Logged{Kind: machine.XGroupCfgSet, Key: key, Group: group}}, policy.MaxDeliver},
		{machine.Op{Logged: machine.Logged{Kind: machine.XPolicySet, Key: key, Args: [][]byte{[]byte("*"), nil}}}, policy.MaxDeliver},
	} {
		for _, since := range []int{0, 3} {
			row := c.option.Row()
			row.Since = since
			op := c.op
			op.Args = append(op.Args[:len(op.Args):len(op.Args)], []byte(row.Name), []byte("5"))
			if got, want := op.Level(), max(since, 2); got != want {
				t.Errorf("%s with an option of level %d has level %d, want %d", op.Kind, since, got, want)
			}
			var back machine.Op
			if _, err := machine.DecodeOp(machine.AppendOp(nil, &op), &back); err != nil {
				t.Errorf("%s with an option of level %d: %v", op.Kind, since, err)
			}
			row.Since = 0
		}
	}
}

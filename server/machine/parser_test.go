package machine_test

import (
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

func init() {
	table := command.NewTable()
	machine.ParseCommand = func(args [][]byte, op *machine.Op) error {
		spec, err := table.Find(args)
		if err == nil {
			_, err = spec.Parse(args, op)
		}
		return err
	}
}

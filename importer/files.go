package importer

import (
	"errors"

	"github.com/streamd/streamd/server/origin"
)

// CheckFiles reads files to their end, and returns an error if a Copier cannot copy them: they are
// damaged, or have commands. An ordinary client cannot repeat commands, because the clock of the
// target deletes keys whose times to live the next command would have renewed.
func CheckFiles(files *origin.Files) error { return files.Load(fileCheck{}) }

// fileCheck is an origin.Sink that keeps nothing, and refuses commands.
type fileCheck struct{}

var _ origin.Sink = fileCheck{}

var errCommands = errors.New("these files have commands, which only a starting server can load: " +
	"start an empty streamd with their directory as its dir, and with appendonly yes")

func (fileCheck) Begin(bool) error                  { return nil }
func (fileCheck) Loaded(origin.Position, int) error { return nil }
func (fileCheck) Stored() origin.Position           { return origin.Position{} }

func (fileCheck) Take(item *origin.Item) error {
	if item.Command != nil {
		return errCommands
	}
	return nil
}

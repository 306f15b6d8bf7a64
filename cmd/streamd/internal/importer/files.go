package importer

import (
	"errors"

	"github.com/streamd/streamd/server/origin"
)

// CheckFiles reads the files to their end. It returns an error if a Copier cannot copy them,
// because they are damaged or contain commands. An ordinary client cannot replay logged commands:
// the target would expire keys by its own clock, although the next command would have renewed their
// time to live.
func CheckFiles(files *origin.Files) error { return files.Load(fileCheck{}) }

// fileCheck is an origin.Sink that keeps nothing, and refuses commands.
type fileCheck struct{}

var _ origin.Sink = fileCheck{}

var errCommands = errors.New("these files have commands, which only a starting server can load: " +
	"start an empty streamd with their directory as its dir, and with appendonly yes")

func (fileCheck) Begin(bool) error                       { return nil }
func (fileCheck) Loaded(origin.Position, [][]byte) error { return nil }
func (fileCheck) Stored() origin.Position                { return origin.Position{} }

func (fileCheck) Take(item *origin.Item) error {
	if item.Command != nil && !item.Policy {
		return errCommands
	}
	return nil
}

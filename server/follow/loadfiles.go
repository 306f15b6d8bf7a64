package follow

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/origin"
)

const skippedAdvice = "Run BGREWRITEAOF on the Redis to turn commands into keys, " +
	"raise the setting databases if one is missing, or load the rest with --import-accept-skipped yes"

// LoadsFiles reports whether the state of m is incomplete because LoadFiles has not finished.
func LoadsFiles(m *machine.Machine) bool {
	return strings.HasPrefix(m.Source().Addr, machine.FromFiles)
}

// LoadFiles imports the files of a Redis into this server. Clients are answered LOADING until the
// result is sent on outcome. After an error the state is incomplete, and the files have to be
// loaded again.
func (all *Sources) LoadFiles(files *origin.Files) (outcome <-chan error) {
	sh, result := all.host.Shards()[0], make(chan error, 1)
	f := all.newLink(sh, files.Progress)
	k := f.sink
	k.files, f.stop = true, k.end
	k.apply.Source(machine.Source{Addr: machine.FromFiles + files.Names()[0], Partial: true}, all.host.NowMS())
	f.mute(true)
	accept := all.node.Settings.AcceptsSkipped()
	f.start(func() {
		err := files.Load(k)
		if err == nil {
			err = k.drain()
		}
		if left := &k.apply.Left; err == nil && left.Count > left.Unusable && !accept {
			err = fmt.Errorf("%d keys or commands would be left out, such as %s. %s", left.Count-left.Unusable,
				left.Cause, skippedAdvice)
		}
		if err == nil {
			err = k.runAlone(false, func() {
				k.apply.Source(position(sh.Machine.Source(), origin.Position{}), all.host.NowMS())
				all.DropLink(sh)
				all.takeOver(sh)
			})
		}
		result <- err
	})
	return result
}

package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/origin"
)

// Run is one run of `streamd import`. Its fields are the flags of that command.
type Run struct {
	Source, Target                            connect.Endpoint
	Path                                      string // path of the source, if that is a file
	Choice                                    Selection
	Tolerance                                 Tolerance
	SentinelPassword, PSYNC                   string
	Follow, Verify, Scan, Users, Switch, Back bool
	Out                                       io.Writer
	Line                                      *progress.Line
	ConfirmSwitch                             func() error // see SwitchOptions.Confirm

	left Skips
}

// DiffersError says that a copy differs from its source.
type DiffersError struct{ error }

// Do performs the run. Cancelling ctx interrupts it.
func (x *Run) Do(ctx context.Context) error {
	defer x.Line.Clear()
	follows := x.Follow && !x.Scan && !x.Switch
	if x.Path == "" && !follows {
		if err := turnToMaster(ctx, &x.Source, x.SentinelPassword); err != nil {
			return err
		}
	}
	if x.Back {
		if err := turnToMaster(ctx, &x.Target, x.SentinelPassword); err != nil {
			return err
		}
	}
	// An interruption closes all connections, until a takeover calls keepOpen to finish or undo.
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	keepOpen := context.AfterFunc(ctx, cancel)
	to, err := Open(x.Target.Conn(lasting, x.Target.Addr))
	if err != nil {
		return err
	}
	defer to.Close()
	if err := x.checkStandalone(to); err != nil {
		return err
	}
	if x.Path != "" {
		return x.copyFiles(ctx, to)
	} else if follows {
		return x.followSource(ctx, to)
	}
	from, err := Open(x.Source.Conn(lasting, x.Source.Addr))
	if err != nil {
		return err
	}
	defer from.Close()
	if err := x.checkStandalone(from); err != nil {
		return err
	}
	switch {
	case x.Back:
		return x.goBack(ctx, from, to, keepOpen)
	case x.Switch:
		keepOpen()
		return x.switchOver(ctx, from, to)
	case x.Users:
		return x.copyUsers(from, to)
	case x.Verify:
		return x.compare(ctx, from, to)
	case x.Scan:
		return x.scanAll(ctx, from, to)
	}
	return x.copySnapshot(ctx, from, to)
}

// say clears the progress line and prints a line of output.
func (x *Run) say(format string, args ...any) {
	_, _ = fmt.Fprintf(x.Line.Above(x.Out), format+"\n", args...) // there is nowhere else to report it
}

// leave reports a key that is left out.
func (x *Run) leave(l Left) {
	x.left.Add(l)
	if l.Key == nil {
		x.say("left out: %s", l.Reason)
		return
	}
	x.say("left out: %s in database %d: %s", resp.Quote(l.Key), l.DB, l.Reason)
}

// watchKeys shows how many keys are done.
func (x *Run) watchKeys(what string, total int64, done func() int64) (stop func()) {
	return x.Line.Watch(func(since time.Duration) string { return progress.Text(what, "keys", done(), total, since) })
}

// copySnapshot copies the keys of each primary of the source.
func (x *Run) copySnapshot(ctx context.Context, from, to *Place) error {
	total, _ := from.Keys(x.Choice) // 0 if the user lacks permission; then no estimate is shown
	copier, began := NewCopier(to, x.Choice, x.leave), time.Now()
	if err := copier.Record(from); err != nil {
		return err
	}
	stop := x.watchKeys("copied", total, copier.Keys)
	var err error
	for _, addr := range from.Addrs() {
		if err = x.link(addr).Follow(ctx, origin.Position{}, copier); !errors.Is(err, ErrLoaded) {
			break
		}
		err = nil
	}
	if err == nil && ctx.Err() == nil {
		err = x.sweep(ctx, copier)
	}
	stop()
	return x.endCopy(ctx, copier, began, err)
}

func (x *Run) endCopy(ctx context.Context, copier *Copier, began time.Time, err error) error {
	copier.Close()
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted after %d keys: run the same command to start over", copier.Keys())
	}
	if err != nil {
		return err
	}
	x.say("copied %s keys in %s, %s", cli.Thousands(copier.Keys()), time.Since(began).Round(time.Millisecond), x.left)
	return x.Tolerance.Judge(x.left)
}

// copyFiles copies the keys from the data files of a Redis.
func (x *Run) copyFiles(ctx context.Context, to *Place) error {
	files, err := origin.Open(x.Path, origin.FileOptions{AppendOnly: true})
	if err != nil {
		return err
	}
	x.say("reading %s", strings.Join(files.Names(), ", "))
	if err := CheckFiles(files); err != nil {
		return err
	}
	if text := files.LeftOut(); text != "" {
		x.say("left out: %s", text)
	}
	copier, began := NewCopier(to, x.Choice, x.leave), time.Now()
	stop := x.Line.Watch(func(time.Duration) string {
		p := files.Progress()
		return fmt.Sprintf("read %s of %s, %s keys", cli.Mebibytes(p.Loaded), cli.Mebibytes(p.Total), cli.Thousands(copier.Keys()))
	})
	err = files.Load(copier)
	stop()
	if errors.Is(err, ErrLoaded) {
		err = nil
	}
	return x.endCopy(ctx, copier, began, err)
}

// link returns a link to a primary of the source.
func (x *Run) link(addr string) *origin.Link {
	return &origin.Link{
		Addr:      addr,
		Unix:      addr == x.Source.Addr && x.Source.Network == "unix",
		User:      x.Source.User,
		Password:  x.Source.Password,
		TLS:       x.Source.TLSConfig,
		PSYNC:     x.PSYNC,
		SpoolRoom: spoolRoom,
	}
}

// freeBytes is how much disk space the temporary files of an import must leave free.
const freeBytes = 1 << 30

// spoolRoom reports whether the directory for temporary files has room for the given number of
// additional bytes.
func spoolRoom(bytes int64) bool {
	free, _, ok := aof.DiskSpace(os.TempDir())
	return !ok || free-bytes >= freeBytes
}

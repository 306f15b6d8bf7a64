package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/importer"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/origin"
)

// importRun is one run of `streamd import`.
type importRun struct {
	*importFlags
	source, target *asker
	out            io.Writer
	line           *liveLine

	mu   sync.Mutex // guards left, out and line; the progress display also uses out and line
	left importer.Skips
}

func (x *importRun) run(ctx context.Context) error {
	if x.path == "" && (!x.follow || x.scan || x.old != "") {
		if err := x.source.turnToMaster(x.sentinelPassword); err != nil {
			return err
		}
	}
	if x.back {
		return x.goBack(ctx)
	}
	if x.old != "" {
		return x.switchOver(ctx)
	}
	to, err := importer.Open(ctx, x.target.dial, x.target.addr)
	if err != nil {
		return err
	}
	defer to.Close()
	if x.path != "" {
		return x.copyFiles(ctx, to)
	}
	if x.follow && !x.scan {
		return x.followSource(ctx, to)
	}
	from, err := importer.Open(ctx, x.source.dial, x.source.addr)
	if err != nil {
		return err
	}
	defer from.Close()
	switch {
	case x.users:
		return x.copyUsers(from, to)
	case x.verify:
		return x.compare(ctx, from, to)
	case x.scan:
		return x.scanAll(ctx, from, to)
	}
	return x.copySnapshot(ctx, from, to)
}

// say clears the progress line and prints a line of output.
func (x *importRun) say(format string, args ...any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.line.clear()
	_, _ = fmt.Fprintf(x.out, format+"\n", args...) // there is nobody else to tell
}

// leave reports a key that is left out.
func (x *importRun) leave(l importer.Left) {
	x.mu.Lock()
	x.left.Add(l)
	x.mu.Unlock()
	if l.Key == nil {
		x.say("left out: %s", l.Reason)
		return
	}
	x.say("left out: %s in database %d: %s", resp.Quote(l.Key), l.DB, l.Reason)
}

// progressEvery is the time between two progress lines if the output is not a terminal.
const progressEvery = 10 * time.Second

// progressPause returns the time between two progress updates.
func (x *importRun) progressPause() time.Duration {
	if x.line.on {
		return time.Second / 5
	}
	return progressEvery
}

// watch shows the progress until the returned function is called. text receives the time since
// watch was called.
func (x *importRun) watch(text func(since time.Duration) string) (stop func()) {
	over, ended := make(chan struct{}), make(chan struct{})
	began := time.Now()
	go func() {
		defer close(ended)
		ticker := time.NewTicker(x.progressPause())
		defer ticker.Stop()
		for {
			select {
			case <-over:
				return
			case <-ticker.C:
				x.show(text(time.Since(began)))
			}
		}
	}()
	return func() {
		close(over)
		<-ended
	}
}

// show overwrites the progress line on a terminal. Without a terminal it prints a new line.
func (x *importRun) show(text string) {
	if !x.line.on {
		x.say("%s", text)
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	_, _ = fmt.Fprintf(x.line.w, "\r\x1b[K%s", text) // there is nobody else to tell
}

// watchKeys shows how many keys are done.
func (x *importRun) watchKeys(what string, total int64, done func() int64) (stop func()) {
	return x.watch(func(since time.Duration) string { return progressText(what, done(), total, since) })
}

// progressText describes how far an import is: "copied 2,000 of 10,000 keys, 1,000/s, 8s left".
func progressText(what string, done, total int64, since time.Duration) string {
	rate := float64(done) / max(since.Seconds(), 0.001)
	text := fmt.Sprintf("%s %s keys, %s/s", what, thousands(float64(done)), thousands(rate))
	if total > 0 {
		text = fmt.Sprintf("%s %s of %s keys, %s/s", what, thousands(float64(done)), thousands(float64(total)), thousands(rate))
	}
	if total > done && done > 0 {
		left := time.Duration(float64(total-done) / rate * float64(time.Second))
		text += fmt.Sprintf(", %s left", left.Round(time.Second))
	}
	return text
}

// copySnapshot copies the keys of each primary of the source.
func (x *importRun) copySnapshot(ctx context.Context, from, to *importer.Place) error {
	total, _ := from.Keys(x.choice) // 0 if the user lacks permission; then no estimate is shown
	copier, began := importer.NewCopier(to, x.choice, x.leave), time.Now()
	if err := copier.Record(from); err != nil {
		return err
	}
	stop := x.watchKeys("copied", total, copier.Keys)
	var err error
	for _, addr := range from.Addrs() {
		if err = x.link(addr).Follow(ctx, origin.Position{}, copier); !errors.Is(err, importer.ErrLoaded) {
			break
		}
		err = nil
	}
	if err == nil && ctx.Err() == nil {
		err = x.sweep(ctx, copier)
	}
	stop()
	if failed := copier.Close(); failed != nil {
		return errors.Join(err, failed)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted after %d keys: the same command begins anew", copier.Keys())
	}
	if err != nil {
		return err
	}
	x.say("copied %s keys in %s, %s", thousands(float64(copier.Keys())), time.Since(began).Round(time.Millisecond), x.left)
	return x.tolerance.Judge(x.left)
}

// copyFiles copies the keys from the data files of a Redis.
func (x *importRun) copyFiles(ctx context.Context, to *importer.Place) error {
	files, err := origin.Open(x.path, origin.FileOptions{AppendOnly: true})
	if err != nil {
		return err
	}
	x.say("reading %s", strings.Join(files.Names(), ", "))
	if err := importer.CheckFiles(files); err != nil {
		return err
	}
	if text := files.LeftOut(); text != "" {
		x.say("left out: %s", text)
	}
	copier, began := importer.NewCopier(to, x.choice, x.leave), time.Now()
	stop := x.watch(func(time.Duration) string {
		p := files.Progress()
		return fmt.Sprintf("read %s of %s, %s keys", mebibytes(p.Loaded), mebibytes(p.Total), thousands(float64(copier.Keys())))
	})
	err = files.Load(copier)
	stop()
	if failed := copier.Close(); failed != nil {
		return errors.Join(err, failed)
	}
	if ctx.Err() != nil {
		return errors.New("interrupted: the same command begins anew")
	}
	if !errors.Is(err, importer.ErrLoaded) {
		return err
	}
	x.say("copied %s keys in %s, %s", thousands(float64(copier.Keys())), time.Since(began).Round(time.Millisecond), x.left)
	return x.tolerance.Judge(x.left)
}

// link returns a link to a primary of the source.
func (x *importRun) link(addr string) *origin.Link {
	return &origin.Link{Addr: addr, User: x.source.user, Password: x.source.password, TLS: x.source.secure, PSYNC: x.psync, SpoolRoom: spoolRoom}
}

// freeBytes is how much disk space the temporary files of an import must leave free.
const freeBytes = 1 << 30

// spoolRoom reports whether the directory for temporary files has room for the given number of
// additional bytes.
func spoolRoom(bytes int64) bool {
	free, _, ok := aof.DiskSpace(os.TempDir())
	return !ok || free-bytes >= freeBytes
}

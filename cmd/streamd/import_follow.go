package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
)

// followSource makes the target follow the source, and shows the progress until the user
// interrupts. The target keeps following after that.
func (x *importRun) followSource(ctx context.Context, to *importer.Place) error {
	if f, _ := to.Following(); f.Addr != x.source.addr { // else the display works while the source is down
		if err := x.source.turnToMaster(x.sentinelPassword); err != nil {
			return err
		}
	}
	if err := x.beginFollowing(ctx, to); err != nil {
		return err
	}
	pause := x.progressPause()
	for {
		f, err := to.Following()
		switch {
		case ctx.Err() != nil:
			x.say("%s goes on following %s: the same command shows again how far it is", x.target.addr, x.source.addr)
			return nil
		case err != nil && to.Sharded(): // the cluster elects another leader
			f.Trouble = err.Error()
		case err != nil:
			return fmt.Errorf("%w; the same command shows again how far it is", err)
		case f.Addr == "":
			x.say("%s follows nobody any more, and accepts writes", x.target.addr)
			return nil
		}
		x.show(followingText(&f))
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// beginFollowing makes the target follow the source, unless it already does.
func (x *importRun) beginFollowing(ctx context.Context, to *importer.Place) error {
	host, port, err := net.SplitHostPort(x.source.addr)
	if err != nil || x.source.network != "" {
		return errors.New("--follow needs HOST:PORT of the source, because the target connects to it")
	}
	f, err := to.Following()
	if err != nil {
		return err
	}
	source := importer.Source{Host: host, Port: port, User: x.source.user, Password: x.source.password}
	if source.TLS, err = x.from.forFollower(); err != nil {
		return err
	}
	if f.Addr != x.source.addr {
		if source.IDs, err = x.identify(ctx); err != nil {
			return err
		}
	}
	return importer.Follow(to, source)
}

// identify returns the replication ids of the source. It returns an error if the source cannot be
// reached, or has only a part of the keys.
func (x *importRun) identify(ctx context.Context) ([]string, error) {
	from, err := importer.Open(ctx, x.source.dial, x.source.addr)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	if n := len(from.Addrs()); n > 1 {
		return nil, fmt.Errorf("--follow takes a single server, and %s is one of %d primaries: import without it, or add --scan", x.source.addr, n)
	}
	return from.ReplicationIDs()
}

// followingText describes a server's replication progress, for example "following 10.0.0.2:6379, 0
// bytes and 0 s behind".
func followingText(f *importer.Following) string {
	text := "connecting to " + f.Addr
	switch {
	case f.Up:
		text = fmt.Sprintf("following %s, %s bytes and %d s behind", f.Addr, thousands(float64(f.Behind)), f.BehindSeconds)
	case f.Loading && f.Total > 0:
		text = fmt.Sprintf("loading %s of %s", mebibytes(f.Loaded), mebibytes(f.Total))
	case f.Loading:
		text = "loading, " + mebibytes(f.Loaded) + " so far"
	case f.Remote:
		text = "the leaders follow " + f.Addr + ", and know how far they are"
	case f.Trouble != "":
		text = "no connection: " + f.Trouble
	}
	if f.Left > 0 {
		text += fmt.Sprintf("; left out %d, which the log of the server names", f.Left)
	}
	return text
}

package importer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

// followSource makes the target follow the source, and shows the progress until the user
// interrupts. The target keeps following after that.
func (x *Run) followSource(ctx context.Context, to *Place) error {
	if f, _ := to.Following(); f.Addr != x.Source.Addr { // else the display works while the source is down
		if err := turnToMaster(ctx, &x.Source, x.SentinelPassword); err != nil {
			return err
		}
	}
	if err := x.beginFollowing(ctx, to); err != nil {
		return err
	}
	pause := x.Line.Pause()
	for {
		f, err := to.Following()
		switch {
		case ctx.Err() != nil:
			x.say("%s keeps following %s: run the same command to see its progress", x.Target.Addr, x.Source.Addr)
			return nil
		case err != nil && to.Sharded(): // the cluster elects another leader
			f.Trouble = err.Error()
		case err != nil:
			return fmt.Errorf("%w; run the same command to see the progress", err)
		case f.Addr == "":
			x.say("%s no longer follows a source, and accepts writes", x.Target.Addr)
			return nil
		}
		x.Line.Show(f.String())
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// beginFollowing makes the target follow the source, unless it already does.
func (x *Run) beginFollowing(ctx context.Context, to *Place) error {
	host, port, err := net.SplitHostPort(x.Source.Addr)
	if err != nil || x.Source.Network == "unix" {
		return errors.New("--follow needs HOST:PORT of the source, because the target connects to it")
	}
	f, err := to.Following()
	if err != nil {
		return err
	}
	source := Source{Host: host, Port: port, User: x.Source.User, Password: x.Source.Password}
	if l := x.Source.Login; l.TLS { // a follower on another machine cannot read the files
		authority, cert, key, err := l.ReadPEM()
		if err != nil {
			return err
		}
		source.TLS = (&SourceTLS{Cert: string(cert), Key: string(key), Name: l.SNI, Insecure: l.Insecure})
		if !l.Insecure {
			source.TLS.Authority = string(authority)
		}
	}
	if f.Addr != x.Source.Addr {
		if source.IDs, err = x.identify(ctx); err != nil {
			return err
		}
	}
	return Follow(to, source)
}

// identify returns the replication ids of the source. It returns an error if the source cannot be
// reached, or has only a part of the keys.
func (x *Run) identify(ctx context.Context) ([]string, error) {
	from, err := Open(x.Source.Conn(ctx, x.Source.Addr))
	if err != nil {
		return nil, err
	}
	defer from.Close()
	if n := len(from.Addrs()); n > 1 {
		return nil, fmt.Errorf(
			"--follow takes a single server, and %s is one of %d primaries: import without it, or add --scan",
			x.Source.Addr, n)
	}
	return from.ReplicationIDs()
}

// String describes a server's replication progress, for example "following 10.0.0.2:6379, 0
// bytes and 0 s behind".
func (f *Following) String() string {
	text := "connecting to " + f.Addr
	switch {
	case f.Up:
		text = fmt.Sprintf("following %s, %s bytes and %d s behind", f.Addr, cli.Thousands(f.Behind), f.BehindSeconds)
	case f.Loading && f.Total > 0:
		text = fmt.Sprintf("loading %s of %s", cli.Mebibytes(f.Loaded), cli.Mebibytes(f.Total))
	case f.Loading:
		text = "loading, " + cli.Mebibytes(f.Loaded) + " so far"
	case f.Remote:
		text = "the leaders follow " + f.Addr + "; ask them for their progress"
	case f.Trouble != "":
		text = "no connection: " + f.Trouble
	}
	if f.Left > 0 {
		text += fmt.Sprintf("; left out %d (see the target's log)", f.Left)
	}
	return text
}

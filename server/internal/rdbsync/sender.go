// Package rdbsync is the server's side of redis-cli --rdb. One goroutine for each SYNC takes an
// image of all shards, and then writes the RDB file as fast as the client reads it.
package rdbsync

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Host is the server. Its lock is held for the calls of its other methods.
type Host interface {
	sync.Locker
	Shards() []*shard.Shard
	// NowMS returns the time of the command or round under way.
	NowMS() int64
	// Round runs f as a round of its own. seen points to zero.
	Round(seen *int, f func()) shard.Fate
	Stopping() bool
}

const (
	// maxTransfers bounds the files under way: each keeps deleted data in memory and on disk.
	maxTransfers            = 4
	errBusy      resp.Error = "ERR 4 RDB files are being sent already: try again later"

	markBytes = 40
)

var errLeft = errors.New("the client has left")

// Sender implements session.Syncs. The host's lock guards it.
type Sender struct {
	host    Host
	node    *session.Node
	workers *workers.Pool
	version string
	running map[*session.Session]context.CancelCauseFunc
}

// New returns the Sender of a server of the given release.
func New(host Host, node *session.Node, pool *workers.Pool, version string) *Sender {
	return &Sender{host, node, pool, version, map[*session.Session]context.CancelCauseFunc{}}
}

// Begin implements session.Syncs.
func (all *Sender) Begin(s *session.Session) (func(context.Context) func(*resp.Writer), error) {
	switch {
	case len(all.running) == maxTransfers || all.running[s] != nil:
		return nil, errBusy
	case !all.workers.Accepts():
		return nil, workers.ErrBusy
	}
	ctx, cancel := context.WithCancelCause(all.workers.Context())
	all.running[s] = cancel
	f := &file{Sender: all, ctx: ctx, options: s.Sync, askedMS: all.host.NowMS()}
	f.small.dir = all.node.Settings.Dir()
	out, id := newPipe(ctx), s.ID
	all.workers.Go(func() {
		defer cancel(nil)
		err := f.send(out)
		if err != nil {
			all.node.Logger.Warn("an RDB file was not sent", "client", id, "err", err)
		} else {
			all.node.Logger.Info("an RDB file was sent", "client", id, "bytes", out.written)
		}
		all.host.Lock()
		delete(all.running, s)
		all.host.Unlock()
		out.close(err)
	})
	return func(ctx context.Context) func(*resp.Writer) {
		out.Load(ctx)
		return func(w *resp.Writer) {
			if out.begin(w) {
				s.Conn.Close("", false)
			}
		}
	}, nil
}

// End gives up the file of a closed connection.
func (all *Sender) End(s *session.Session) {
	if cancel := all.running[s]; cancel != nil {
		cancel(errLeft)
	}
}

// send writes one of two replies. For the second, it makes the file twice.
//
//	$EOF:<mark> CRLF file <mark>
//	$<length> CRLF file CRLF
func (f *file) send(to io.Writer) error {
	defer f.small.reset()
	if err := f.take(); err != nil {
		return err
	}
	tail := (rand.Text() + rand.Text())[:markBytes]
	head := "EOF:" + tail
	if !f.options.Marked {
		size := counter{ctx: f.ctx}
		if err := f.write(&size); err != nil {
			return err
		}
		head, tail = fmt.Sprint(size.bytes), "\r\n"
	}
	_, err := fmt.Fprintf(to, "$%s\r\n", head)
	if err == nil {
		err = f.write(to)
	}
	if err == nil {
		_, err = io.WriteString(to, tail)
	}
	return err
}

type counter struct {
	ctx   context.Context
	bytes int64
}

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	return len(p), context.Cause(c.ctx)
}

package loop

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
)

// replyLoad is a goroutine that loads blocks for the long reply of a connection.
type replyLoad struct {
	c      *conn
	cancel context.CancelFunc
	done   atomic.Bool
}

// replyLoads tracks the running loads of a loop.
type replyLoads struct {
	list    []*replyLoad
	running sync.WaitGroup
}

// slowRest is a resp.Rest whose next bytes may not be ready, see coldread.Rest.
type slowRest interface {
	TryAppend(w *resp.Writer, limit int) (more bool, err error)
	Load(context.Context)
}

// appendRest is rest.Append, but never waits for the disk. After an error the piece has to end.
func (c *conn) appendRest(rest resp.Rest, w *resp.Writer, limit int) (more bool, err error) {
	cold, ok := rest.(slowRest)
	if !ok {
		return rest.Append(w, limit), nil
	}
	if more, err = cold.TryAppend(w, limit); err != coldread.ErrNotLoaded {
		return more, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l, load := c.l, &replyLoad{c: c, cancel: cancel}
	c.loads, l.loads.list = true, append(l.loads.list, load)
	l.loads.running.Go(func() {
		defer cancel()
		cold.Load(ctx)
		load.done.Store(true)
		l.Wake()
	})
	return more, err
}

// takeLoaded resumes the replies whose blocks have arrived.
func (l *Loop) takeLoaded() {
	waiting := l.loads.list[:0]
	for _, load := range l.loads.list {
		if load.done.Load() {
			load.c.loads = false
			load.c.write()
		} else {
			waiting = append(waiting, load)
		}
	}
	clear(l.loads.list[len(waiting):])
	l.loads.list = waiting
}

// close ends all loads.
func (all *replyLoads) close() {
	for _, load := range all.list {
		load.cancel()
	}
	all.running.Wait()
}

// cutOff closes a connection whose reply cannot be completed.
func (c *conn) cutOff(err error) {
	c.l.lock()
	defer c.l.unlock()
	c.reason = "its reply cannot be completed: " + err.Error()
	c.shut()
}

package executor

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/migrate"
	"github.com/streamd/streamd/server/session"
)

// leaving holds the keys that a MIGRATE is about to delete here. Meanwhile nobody else may migrate
// or restore them. Otherwise a key could be deleted together with its copy, if it is sent to the
// server that already holds it, or twice to the same server.
type leaving map[session.WatchKey]struct{}

// refuse returns an error if a key cannot be restored or migrated now.
func (l leaving) refuse(db int, key string) error {
	if _, on := l[session.WatchKey{DB: db, Key: key}]; on {
		return resp.Error(fmt.Sprintf("ERR '%.256s' is being migrated from here", key))
	}
	return nil
}

// migrate carries out MIGRATE. It runs its steps on this server through a Client of its own, so
// that other commands run in between.
func (ex *Executor) migrate(c *call) Outcome {
	s, sh, db := c.s, c.shard, c.s.DB
	order, err := command.ParseMigrate(c.args)
	going := leaving{}
	if err == nil && !order.Copy {
		err = ex.depart(&order, db, going)
	}
	if err != nil {
		s.W.Error(err)
		return Done
	}
	maps.Copy(ex.leaving, going)
	arrived := func() {
		for k := range going {
			delete(ex.leaving, k)
		}
	}
	out := ex.await(s, c.spec, func(ctx context.Context) func(*resp.Writer) {
		client := ex.NewClient(ClientOptions{DB: db, Trusted: true})
		defer client.Close()
		found, err := order.Run(ctx, migrating{client, sh, db})
		ex.Lock()
		arrived()
		ex.Unlock()
		return func(w *resp.Writer) {
			s.LastWrite, s.LastShard = sh.Index(), sh.At
			var refused resp.Error
			switch {
			case errors.As(err, &refused):
				w.Error(refused)
			case err != nil:
				w.Error(resp.Error("ERR " + err.Error()))
			case !found:
				w.Simple("NOKEY")
			default:
				w.OK()
			}
		}
	})
	if out == Done { // the command was refused
		arrived()
	}
	return out
}

// depart adds the keys of an order to going, and removes duplicates from the order.
func (ex *Executor) depart(order *migrate.Order, db int, going leaving) error {
	keys := order.Keys[:0]
	for _, key := range order.Keys {
		if err := ex.leaving.refuse(db, key); err != nil {
			return err
		}
		if k := (session.WatchKey{DB: db, Key: key}); going.refuse(db, key) == nil {
			going[k], keys = struct{}{}, append(keys, key)
		}
	}
	order.Keys = keys
	return nil
}

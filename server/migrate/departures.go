package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Departures has the keys that a MIGRATE is about to delete here. Meanwhile nobody else may migrate
// or restore them. Otherwise a key could be deleted together with its copy, if it is sent to the
// server that already has it, or twice to the same server. The server's lock guards it.
type Departures struct{ keys map[dbKey]bool }

type dbKey struct {
	db  int
	key string
}

// Refuses returns an error if a key cannot be restored or migrated now.
func (all *Departures) Refuses(db int, key string) error {
	if all.keys[dbKey{db, key}] {
		return resp.Error(fmt.Sprintf("ERR '%.256s' is being migrated from here", key))
	}
	return nil
}

// Departure is an order whose keys are reserved. Run or Release must be called once.
type Departure struct {
	all      *Departures
	order    Order
	db       int
	reserved []string
}

// Reserve reserves the keys that an order will delete from the database db, each of them once.
func (all *Departures) Reserve(order Order, db int) (*Departure, error) {
	d := &Departure{all: all, order: order, db: db}
	if order.Copy {
		return d, nil
	}
	for _, key := range order.Keys {
		if err := all.Refuses(db, key); err != nil {
			return nil, err
		}
	}
	if all.keys == nil {
		all.keys = map[dbKey]bool{}
	}
	for _, key := range order.Keys {
		if k := (dbKey{db, key}); !all.keys[k] {
			all.keys[k], d.reserved = true, append(d.reserved, key)
		}
	}
	d.order.Keys = d.reserved
	return d, nil
}

// Release ends the reservation. The caller holds the lock.
func (d *Departure) Release() {
	for _, key := range d.reserved {
		delete(d.all.keys, dbKey{d.db, key})
	}
}

// Run moves the keys and releases them. It returns the function that writes the reply of MIGRATE.
// The caller does not hold the lock.
func (d *Departure) Run(ctx context.Context, host Host) (answer func(*resp.Writer)) {
	found, err := d.order.Run(ctx, local{host, d.db})
	host.Locked(func(*machine.Machine) { d.Release() })
	return func(w *resp.Writer) {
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
}

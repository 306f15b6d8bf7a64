package executor

import (
	"context"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/migrate"
	"github.com/streamd/streamd/server/shard"
)

// migrate starts a MIGRATE. Its steps on this server run through a Client of its own, so that other
// commands run in between.
func (ex *Executor) migrate(c *call) Outcome {
	if ex.splits.delaysLongCommand(c, c.shard.Bit()) {
		return Again
	}
	s, sh, db := c.s, c.shard, c.s.DB
	var departure *migrate.Departure
	order, err := command.ParseMigrate(c.args)
	if err == nil {
		departure, err = ex.departures.Reserve(order, db)
	}
	if err != nil {
		s.W.Error(err)
		return Done
	}
	out := ex.await(s, c.spec, func(ctx context.Context) func(*resp.Writer) {
		client := ex.NewClient(ClientOptions{DB: db, Trusted: true})
		defer client.Close()
		answer := departure.Run(ctx, migrateHost{client, sh})
		return func(w *resp.Writer) {
			s.LastWrite, s.LastShard = sh.Index(), sh.At
			answer(w)
		}
	})
	if out == Done { // the command was refused
		departure.Release()
	} else {
		ex.tasks.bySession[s].migrates = sh
	}
	return out
}

// migrateHost implements migrate.Host.
type migrateHost struct {
	client *Client
	shard  *shard.Shard
}

func (h migrateHost) DoIf(ctx context.Context, cond func(*machine.Machine) bool, args ...string) (resp.Value, error) {
	return h.client.doIf(ctx, func() bool { return cond == nil || cond(h.shard.Machine) }, args...)
}

func (h migrateHost) Locked(f func(*machine.Machine)) {
	ex := h.client.conn.ex
	ex.Lock()
	defer ex.Unlock()
	f(h.shard.Machine)
}

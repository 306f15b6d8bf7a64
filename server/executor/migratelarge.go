package executor

import (
	"context"
	"iter"
	"math/rand/v2"
	"strconv"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/migrate"
	"github.com/streamd/streamd/server/shard"
)

// migrating is this server as the source of a MIGRATE.
type migrating struct {
	*Client
	shard *shard.Shard
	db    int
}

// Large implements migrate.Source.
func (s migrating) Large(key string) migrate.Large {
	ex := s.conn.ex
	ex.Lock()
	defer ex.Unlock()
	parts := s.shard.Machine.PartsOf(s.db, []byte(key))
	if parts == nil {
		return nil
	}
	return largeValue{s, key, parts}
}

// largeValue is a value that a MIGRATE sends in parts.
type largeValue struct {
	from  migrating
	key   string
	parts *machine.Parts
}

func (v largeValue) Payloads() iter.Seq[[]byte] { return v.parts.Payloads }

// Temporary returns a name that begins with the key, so that the same rights and policies apply to
// both names.
func (v largeValue) Temporary() string {
	slot := machine.Slot([]byte(v.key))
	for n := rand.Uint64(); ; n++ {
		if name := v.key + ":arriving:" + strconv.FormatUint(n, 36); machine.Slot([]byte(name)) == slot {
			return name
		}
	}
}

func (v largeValue) Remove(ctx context.Context) (int64, error) {
	changed := false
	reply, err := v.from.doIf(ctx, func() bool {
		changed = !v.from.shard.Machine.Unchanged(v.from.db, []byte(v.key), v.parts)
		return !changed
	}, "DEL", v.key)
	if err == nil {
		err = reply.Err()
	}
	n, _ := reply.Int()
	switch {
	case err != nil || changed:
		return 0, err
	case n == 0:
		return -1, nil
	}
	return n, nil
}

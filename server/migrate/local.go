package migrate

import (
	"context"
	"iter"
	"math/rand/v2"
	"strconv"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Host is a client of this server with all permissions, in the database and shard of the keys that
// leave. Callers of its methods do not hold the server's lock.
type Host interface {
	// DoIf runs a command if the condition `holds` is nil or returns true. The condition is called
	// under the lock, just before the command. Otherwise the reply is 0.
	DoIf(ctx context.Context, holds func(*machine.Machine) bool, args ...string) (resp.Value, error)
	// Locked calls f under the lock.
	Locked(f func(*machine.Machine))
}

// local is this server as the Source of an order.
type local struct {
	host Host
	db   int
}

// Do implements Source.
func (s local) Do(ctx context.Context, args ...string) (resp.Value, error) {
	return s.host.DoIf(ctx, nil, args...)
}

// Large implements Source.
func (s local) Large(key string) Large {
	v := largeValue{from: s, key: key}
	s.host.Locked(func(m *machine.Machine) {
		v.parts = m.PartsOf(s.db, []byte(key))
		if v.parts != nil {
			v.stream = imageOfStream(m, s.db, key)
		}
	})
	if v.parts == nil {
		return nil
	}
	return v
}

// streamImage is a large stream in the form that buildStream needs.
type streamImage struct {
	entries *stream.Stream
	rest    *stream.Stream // everything but the entries
	groups  *groups.Set
	usual   bool // the stream has the server's settings for idempotent producers
}

// imageOfStream returns nil if the key is no stream.
func imageOfStream(m *machine.Machine, db int, key string) *streamImage {
	o := m.StreamAt(db, []byte(key))
	if o == nil {
		return nil
	}
	entries := o.Stream.Freeze()
	seconds, maxSize := entries.Idmp().Config()
	usual := seconds == m.Params().IdmpDuration && maxSize == m.Params().IdmpMaxsize
	return &streamImage{entries, entries.WithoutEntries(), o.Groups.Freeze(), usual}
}

// largeValue is a value that a MIGRATE sends in parts.
type largeValue struct {
	from   local
	key    string
	parts  *machine.Parts
	stream *streamImage // nil for other types
}

func (v largeValue) Payloads() iter.Seq[[]byte] { return v.parts.Payloads }

// Temporary returns a name that begins with the key, so that the same permissions and policies
// apply to both names.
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
	reply, err := v.from.host.DoIf(ctx, func(m *machine.Machine) bool {
		changed = !m.Unchanged(v.from.db, []byte(v.key), v.parts)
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

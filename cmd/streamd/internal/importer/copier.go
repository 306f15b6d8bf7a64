package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/migrate/upload"
	"github.com/streamd/streamd/server/origin"
)

// Copier sends the keys of a snapshot to another server or cluster, and replaces keys that exist
// there. It is an origin.Sink that stops after the snapshot by returning ErrLoaded.
type Copier struct {
	to      *Place
	choice  Selection
	left    func(Left)
	pipes   map[*connect.Conn]*pipe
	large   *upload.Value // the large value being copied; nil if there is none or it is left out
	largeDB int
	keys    atomic.Int64
	record  *record // nil: the copies are not recorded

	libraries libraries // libraries of all snapshots so far
	// streams has the copied streams of each source database. It is nil unless the target has
	// policies.
	streams map[int][][]byte
}

// ErrLoaded is the error that a Copier returns to stop replication after the snapshot.
var ErrLoaded = errors.New("the snapshot is complete")

var _ origin.Sink = (*Copier)(nil)

// NewCopier returns a Copier of the chosen keys. left is called for each key that is left out.
func NewCopier(to *Place, choice Selection, left func(Left)) *Copier {
	c := &Copier{to: to, choice: choice, left: left, libraries: libraries{}}
	c.connect()
	return c
}

// connect makes a pipe to each node.
func (c *Copier) connect() {
	c.pipes = map[*connect.Conn]*pipe{}
	for _, n := range c.to.Nodes {
		c.pipes[n] = &pipe{Conn: n, sending: func() error { return c.record.flush() }, refused: func(r request, reason resp.Error) {
			c.keys.Add(-1)
			c.left(Left{r.from, r.key, string(reason), machine.Unusable(string(reason))})
		}}
		c.pipes[n].bySlot = c.to.Standalone && c.to.Shards > 1
	}
}

// Keys returns how many keys were copied. It is safe to call from any goroutine.
func (c *Copier) Keys() int64 { return c.keys.Load() }

// Begin implements origin.Sink.
func (c *Copier) Begin(full bool) error {
	if !full {
		return errors.New("the source offered a partial resync, but a full snapshot is needed")
	}
	c.watchPolicies()
	return nil
}

// Stored implements origin.Sink.
func (c *Copier) Stored() origin.Position { return origin.Position{} }

// Loaded implements origin.Sink. It returns ErrLoaded when the target has answered for all keys.
func (c *Copier) Loaded(_ origin.Position, libraries [][]byte) error {
	if err := c.drain(); err != nil {
		return err
	}
	if err := c.checkPolicies(); err != nil {
		return err
	}
	if err := c.copyLibraries(libraries); err != nil {
		return err
	}
	return ErrLoaded
}

// drain waits until the target has answered all requests sent so far.
func (c *Copier) drain() error { return c.resendAfter(c.drainPipes()) }

func (c *Copier) drainPipes() error {
	for _, p := range c.pipes {
		if err := p.drain(); err != nil {
			return err
		}
	}
	return nil
}

// resendAfter recovers from an error that means that other nodes of the cluster now own the keys.
// It resends all unanswered requests to these nodes. A key may arrive twice, which is harmless
// because both copies are the same.
func (c *Copier) resendAfter(err error) error {
	if !c.to.Sharded() {
		return err
	}
	return c.to.Recover(err, func() (err error) {
		var open []request
		for _, p := range c.pipes {
			open = append(open, p.unanswered()...)
		}
		c.connect()
		for _, r := range open {
			p := c.pipes[c.to.Of(r.key)]
			if r.selects {
				continue
			}
			if err == nil {
				err = p.turnTo(r.db)
			}
			if err != nil { // keep it for the next attempt
				p.queued = append(p.queued, r)
				continue
			}
			err = p.putAgain(r)
		}
		if err != nil {
			return err
		}
		return c.drainPipes()
	})
}

// Take implements origin.Sink.
func (c *Copier) Take(item *origin.Item) error {
	if item.Policy {
		return c.takePolicy(item.Command)
	}
	p := item.Part
	if p == nil {
		return errors.New("the source sent a command in the middle of its snapshot")
	}
	db, chosen := c.choice.target(p.DB)
	if !chosen || !c.choice.matches(p.Key) {
		return nil
	}
	if reason, err := c.lacks(db); reason != "" || err != nil {
		if err == nil && !p.Joins {
			c.left(Left{DB: p.DB, Key: bytes.Clone(p.Key), Reason: reason})
		}
		return err
	}
	if p.Skipped != "" {
		c.left(Left{p.DB, bytes.Clone(p.Key), p.Skipped, rdb.OfModule(p.Skipped)})
		return nil
	}
	if len(p.Payload) > maxWordBytes {
		c.left(Left{p.DB, bytes.Clone(p.Key), fmt.Sprintf("its %d bytes exceed the limit for one argument",
			len(p.Payload)), false})
		return nil
	}
	if c.streams != nil && !p.Joins && !rdb.IsString(p.Payload) && !rdb.IsCollection(p.Payload) {
		c.streams[p.DB] = append(c.streams[p.DB], bytes.Clone(p.Key))
	}
	if p.Joins || p.More {
		return c.takePart(db, p)
	}
	if r := c.record; r != nil {
		r.noteCopy(keyHash(p.DB, db, p.Key), image{payload: p.Payload, deadlineMS: p.DeadlineMS})
	}
	c.keys.Add(1)
	if err := c.send(db, p, restore(p)...); err != nil {
		return err
	}
	return c.bless(db, p)
}

// lacks says why the target cannot store keys in a database, or returns "".
func (c *Copier) lacks(db int) (string, error) {
	if _, known := c.to.lacking[db]; !known && db != 0 {
		if err := c.drain(); err != nil {
			return "", err
		}
	}
	return c.to.lacks(db)
}

// send sends a command for the key of p to the target node that owns the key. db is the database on
// the target.
func (c *Copier) send(db int, p *rdb.Part, words ...[]byte) error {
	to, err := c.pipeTo(db, p.Key)
	if err != nil {
		return err
	}
	return c.resendAfter(to.put(request{db: db, from: p.DB, key: bytes.Clone(p.Key)}, words...))
}

// pipeTo returns the pipe to the node that has a key, with a database selected.
func (c *Copier) pipeTo(db int, key []byte) (*pipe, error) {
	for {
		to := c.pipes[c.to.Of(key)]
		if to.DB == db {
			return to, nil
		}
		if err := c.resendAfter(to.turnTo(db)); err != nil {
			return nil, err
		}
	}
}

// bless sets the BLESS mark on a key, if the key has that mark on the source.
func (c *Copier) bless(db int, p *rdb.Part) error {
	if !p.Blessed {
		return nil
	}
	return c.send(db, p, []byte("BLESS"), []byte("SET"), p.Key, []byte("NO-EVICT"))
}

// maxWordBytes is the longest argument that a server accepts with the default proto-max-bulk-len. A
// longer argument makes the server close the connection.
const maxWordBytes = 512 << 20

// restore returns the RESTORE command that stores p.
func restore(p *rdb.Part) [][]byte {
	if rdb.IsWhole(p.Payload) {
		return [][]byte{[]byte("XIMPORT"), []byte("RESTORE"), p.Key, strconv.AppendInt(nil, p.DeadlineMS, 10), p.Payload}
	}
	return [][]byte{[]byte("RESTORE"), p.Key, strconv.AppendInt(nil, p.DeadlineMS, 10), p.Payload, []byte("REPLACE"), []byte("ABSTTL")}
}

// takePart assembles a large value under a temporary name, and renames it once it is complete. So
// no client sees a partial value under the real key. If a part is refused, the key is left out.
func (c *Copier) takePart(db int, p *rdb.Part) error {
	if !p.Joins {
		to, err := c.drainedConn(db, p.Key)
		if err != nil {
			return err
		}
		c.large = &upload.Value{Do: to.Do, Name: temporary(p.Key), MayEmpty: rdb.IsCollection(p.Payload)}
		c.largeDB = db
		if err := probe(to, deadlineProbes(c.large.Name)...); isDenied(err) {
			c.large.FixDeadline(p.DeadlineMS)
		} else if err != nil {
			return err
		}
	}
	if c.large == nil {
		return nil
	}
	err := c.large.Add(p.Payload)
	if err == nil && !p.More {
		if err = c.finishLarge(db, p); err == nil {
			c.large = nil
			c.keys.Add(1)
			return c.bless(db, p)
		}
	}
	refusal, _ := errors.AsType[resp.Error](err)
	if ofOneKey(err) {
		c.left(refusedPart(p, string(refusal)))
		if err = c.large.Discard(); err == nil {
			c.large = nil
		}
	}
	if err != nil {
		return fmt.Errorf("%w while copying the large value %s: run the import again", err, resp.Quote(p.Key))
	}
	return nil
}

// refusedPart describes the key of a part that the target has refused. A target of 0.8.0 takes
// short back lengths for damage.
func refusedPart(p *rdb.Part, reason string) Left {
	left := Left{p.DB, bytes.Clone(p.Key), reason, machine.Unusable(reason)}
	if !left.Unusable {
		return left
	}
	if v, err := rdb.Decode(p.Payload); err == nil && v.ShortLengths {
		left.Reason = "the target's release cannot read it: upgrade all its nodes, and copy it again"
		left.Unusable = false
	}
	return left
}

// drainedConn returns the connection to the owner of a key, with no reply under way.
func (c *Copier) drainedConn(db int, key []byte) (*connect.Conn, error) {
	if err := c.drain(); err != nil {
		return nil, err
	}
	n := c.to.Of(key)
	return n, n.Select(db)
}

func (c *Copier) finishLarge(db int, last *rdb.Part) error {
	if err := c.record.noteAssembled(db, last, []byte(c.large.Name)); err != nil {
		return err
	}
	if last.Rest != nil {
		return c.large.Place(string(last.Key), last.DeadlineMS, c.large.Name+":rest", last.Rest, "REPLACE")
	}
	return c.large.Rename(string(last.Key), last.DeadlineMS, true)
}

// Close tries to delete a large value that an error or an interruption left incomplete, so that it
// need not expire.
func (c *Copier) Close() {
	if c.record != nil {
		c.record.to.Close()
	}
	if c.large == nil {
		return
	}
	ctx, done := context.WithTimeout(context.Background(), 30*time.Second)
	defer done()
	if to, err := c.to.Clone(ctx); err == nil { // the old connections may be broken
		_, _ = to.Each(c.largeDB, [][]byte{[]byte(c.large.Name)}, []string{"DEL"})
		to.Close()
	}
	c.large = nil
}

// temporary returns a name for an incomplete value, in the same slot as key.
func temporary(key []byte) string {
	slot := machine.Slot(key)
	for i := 0; ; i++ {
		name := fmt.Appendf(nil, "{%d}streamd-import:%s", i, key)
		if machine.Slot(name) == slot {
			return string(name)
		}
	}
}

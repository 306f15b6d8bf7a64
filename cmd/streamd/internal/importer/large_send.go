package importer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/migrate/upload"
	"github.com/streamd/streamd/server/origin"
	"github.com/streamd/streamd/stream"
)

// deniedError says that a target does not allow a command that a stream in parts needs.
type deniedError struct{ error }

func isDenied(err error) bool { return errors.As(err, new(deniedError)) }

// probe sends commands that change nothing. It returns a deniedError that names those that the
// server denies.
func probe(n *connect.Conn, commands ...[]string) error {
	var names []string
	for _, words := range commands {
		_, err := n.Do(words...)
		if upload.Denied(err) {
			names = append(names, words[0])
		} else if err != nil && !refused(err) {
			return err
		}
	}
	if names == nil {
		return nil
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return deniedError{fmt.Errorf("to copy it in parts, allow %s at %s", strings.Join(names, ", "), n.Addr)}
}

// deadlineProbes has harmless forms of the commands that change the deadline of a temporary key.
// PERSIST has none, so it gets an unused name in the same slot.
func deadlineProbes(name string) [][]string {
	return [][]string{{"PEXPIRE", name, "no-time"}, {"PEXPIREAT", name, "no-time"}, {"PERSIST", name + ":probe"}}
}

// probeParts returns a deniedError if the Redis cannot take a key in parts.
func (w *redisWriter) probeParts(key []byte) error {
	s := upload.Stream{Name: temporary(key)}
	return probe(w.Of(key), slices.Concat(s.Probes(), deadlineProbes(s.Name), [][]string{{"RENAME", s.Name, s.Name}})...)
}

// sendLarge replaces a key of the Redis by a large stream. onPart is called for each part.
func (w *redisWriter) sendLarge(db int, key []byte, i image, onPart func() error) error {
	n := w.Of(key)
	if err := n.Select(db); err != nil {
		return err
	}
	write := func(commands ...redisCommand) error { return w.write(n, commands, w.scripts) }
	s := upload.Stream{Do: n.Do, Write: write, Name: temporary(key), Release: w.release, Rest: i.payload}
	err := i.large.each(func(part *stream.Stream) error { return cmp.Or(onPart(), s.Add(part)) })
	if err == nil {
		err = s.End()
	}
	if err != nil {
		_ = write(redisCommand{"UNLINK", s.Name}) // it expires otherwise
		return err
	}
	finish := []redisCommand{{"PERSIST", s.Name}, {"RENAME", s.Name, string(key)}}
	if i.deadlineMS != 0 {
		finish = append(finish, redisCommand{"PEXPIREAT", string(key), strconv.FormatInt(i.deadlineMS, 10)})
	}
	return write(finish...)
}

// takeLarge is Take for a large stream that the source has in database from.
func (c *Copier) takeLarge(from int, key []byte, i image) error {
	db, _ := c.choice.target(from)
	if reason, err := c.lacks(db); reason != "" || err != nil {
		return c.takeImage(from, key, i) // reports the cause
	}
	n, err := c.drainedConn(db, key)
	if err != nil {
		return err
	}
	if c.to.isStreamd() {
		err = sendToStreamd(n, key, i)
	} else {
		err = sendToRedis(c.to, db, key, i)
	}
	if denial := err; isDenied(denial) {
		i, err = i.joined(func() error { return nil })
		if err == nil {
			return c.takeImage(from, key, i)
		} else if errors.Is(err, resp.ErrStringTooLong) {
			err = fmt.Errorf("%w: %w", err, denial)
		}
	}
	switch {
	case err == nil:
		c.keys.Add(1)
		c.record.noteCopy(keyHash(from, db, key), i)
		return c.record.flush()
	case errors.Is(err, errVanished):
		c.keys.Add(1) // so that another pass follows
	case ofOneKey(err), damaged(err):
		c.left(Left{DB: from, Key: key, Reason: err.Error()})
	default:
		return fmt.Errorf("%w while copying the large value %s: run the import again", err, resp.Quote(key))
	}
	return nil
}

// takeImage is Take for the payload of an image.
func (c *Copier) takeImage(from int, key []byte, i image) error {
	return c.Take(&origin.Item{Part: &rdb.Part{DB: from, Key: key, Payload: i.payload, DeadlineMS: i.deadlineMS}})
}

func sendToRedis(to *Place, db int, key []byte, i image) error {
	w := redisWriter{Place: to, release: upload.ReleaseOf(to.server)}
	if _, losses, err := w.release.Convert(i.payload); err != nil || len(losses) > 0 {
		return cmp.Or[error](err, resp.Error("ERR the target is too old for it: "+strings.Join(losses, "; ")))
	}
	if err := w.probeParts(key); err != nil {
		return err
	}
	return w.sendLarge(db, key, i, func() error { return nil })
}

func sendToStreamd(n *connect.Conn, key []byte, i image) error {
	name := temporary(key)
	probes := [][]string{{"RESTORE", name, "no-time", ""}, {"RENAME", name, name}}
	if rdb.IsWhole(i.payload) {
		probes = append(probes[:1], []string{"SET", name, "", "PX", "no-time"}, []string{"SETRANGE", name, "no-offset", ""},
			[]string{"XIMPORT", "PLACE", name, name, name, "no-time"})
	}
	if err := probe(n, append(probes, deadlineProbes(name)...)...); err != nil {
		return err
	}
	value := &upload.Value{Do: n.Do, Name: name}
	err := joinParts(value, string(key), i)
	if err != nil {
		_ = value.Discard() // it expires otherwise
	}
	return err
}

// joinParts uploads a large stream, and gives it its key.
func joinParts(value *upload.Value, key string, i image) error {
	rest, err := decode(i.payload)
	if err != nil {
		return err
	}
	whole := rdb.IsWhole(i.payload)
	if whole {
		if err := value.Add(rdb.Untrimmed(rest.Stream)); err != nil {
			return err
		}
	}
	err = i.large.each(func(part *stream.Stream) error {
		part.SetID(rest.Stream.LastID(), rest.Stream.MaxDeletedID(), rest.Stream.EntriesAdded())
		return value.Add(rdb.AppendStream(nil, part, groups.New(), true))
	})
	if err != nil {
		return err
	}
	if whole {
		return value.Place(key, i.deadlineMS, value.Name+":rest", i.payload, "REPLACE")
	}
	if err := value.Add(i.payload); err != nil {
		return err
	}
	return value.Rename(key, i.deadlineMS, true)
}

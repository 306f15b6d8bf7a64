package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/stream"
)

// ximportRows are the commands with which `streamd import` reads a large stream in parts.
func ximportRows() []command.Spec {
	rows := []command.Spec{
		{
			Name:       "ximport|open",
			Local:      ximportOpen,
			Complexity: "O(N) for N pending and delayed entries",
			Summary:    "Returns a stream without its entries, and keeps those for this connection.",
		},
		{
			Name:       "ximport|read",
			Local:      ximportRead,
			Complexity: "O(N) for N bytes",
			Summary:    "Returns the next MiB of the entries that XIMPORT OPEN has kept; nil at the end.",
		},
	}
	for i := range rows {
		row := &rows[i]
		row.Arity = 3
		row.Args = "key"
		row.Keys = []command.KeySpec{{Index: 2, Step: 1, Flags: command.KeyRO | command.KeyAccess}}
		row.Flags = command.ReadOnly | command.NoScript | command.NoMulti
		row.Cats = command.CatKeyspace
		row.Group = "generic"
		row.Since = "0.6.0"
	}
	return rows
}

// ximportOpen answers with the number of entries, with 1 if the stream has the server's settings
// for idempotent producers, and with the payload of everything but the entries.
func ximportOpen(c *command.Ctx) {
	c.S.OpenStream = nil
	withStream(c, func(m *machine.Machine, o *machine.Object) {
		if err := roomForDelayed(c, o.Stream.DelayedDiskBytes()); err != nil {
			c.W.Error(err)
			return
		}
		image, all := o.Stream.Freeze(), o.Groups.Freeze()
		empty := image.WithoutEntries()
		c.S.OpenStream = &session.OpenStream{DB: c.S.DB, Key: string(c.Args[2]), Image: image, Limits: m.NodeLimits()}
		var usual int64
		if seconds, size := image.Idmp().Config(); seconds == m.Params().IdmpDuration && size == m.Params().IdmpMaxsize {
			usual = 1
		}
		key := c.S.OpenStream.Key
		c.Later = func(context.Context) func(*resp.Writer) {
			rest, err := readPayload(key, func() ([]byte, error) { return rdb.EncodeWhole(empty, all), nil })
			if err != nil {
				return func(w *resp.Writer) { w.Error(err) }
			}
			return func(w *resp.Writer) {
				w.Array(3)
				w.Int(image.Len())
				w.Int(usual)
				w.BulkLater(rest)
			}
		}
	})
}

// roomForDelayed returns an error unless one reply can hold delayed entries of that size on disk.
func roomForDelayed(c *command.Ctx, size int64) error {
	if size > machine.MaxStringBytes {
		return resp.ErrStringTooLong
	}
	host := c.Node.Host
	if limit := host.MostMemory(); size > machine.PartBytes && limit > 0 && host.UsedMemory()+size > limit {
		return resp.Error(fmt.Sprintf("OOM the delayed entries of this stream need %d MiB, more than the process has left: "+
			"use streamd backup", size>>20+1))
	}
	return nil
}

const errNotOpen resp.Error = "ERR this stream is not open on this connection: send XIMPORT OPEN first"

func ximportRead(c *command.Ctx) {
	switch open := c.S.OpenStream; {
	case open == nil || open.DB != c.S.DB || open.Key != string(c.Args[2]):
		c.W.Error(errNotOpen)
	case open.ReadTo == open.Image.LastEntryID():
		c.S.OpenStream = nil
		c.W.Null()
	default:
		c.Later = payloadLater(open.Key, func() ([]byte, error) { return nextPart(open) })
	}
}

// nextPart returns a DUMP payload with the next entries.
func nextPart(open *session.OpenStream) ([]byte, error) {
	part := stream.New()
	from, _ := open.ReadTo.Next()
	var fields [][]byte
	for c := open.Image.Scan(from, stream.MaxID); part.DataBytes() < machine.PartBytes && c.Next(); {
		fields = c.Fields(fields[:0])
		if err := part.Append(c.ID(), fields, open.Limits); err != nil {
			return nil, err
		}
	}
	payload := rdb.AppendStream(nil, part, groups.New(), true)
	if len(payload) > machine.MaxStringBytes {
		return nil, resp.ErrStringTooLong
	}
	open.ReadTo = part.LastID()
	return payload, nil
}

// payloadLater answers with the result of readPayload.
func payloadLater(key string, encode func() ([]byte, error)) command.Later {
	return func(context.Context) func(*resp.Writer) {
		payload, err := readPayload(key, encode)
		if err != nil {
			return func(w *resp.Writer) { w.Error(err) }
		}
		return func(w *resp.Writer) { w.BulkLater(payload) }
	}
}

// readPayload returns a payload of the stream at key, or an error reply. encode runs without the
// lock, and may read bundles.
func readPayload(key string, encode func() ([]byte, error)) (payload []byte, err error) {
	err = bundles.Catch(func() (err error) {
		payload, err = encode()
		return err
	})
	if damage, ok := errors.AsType[*bundles.DamageError](err); ok {
		err = resp.Error(fmt.Sprintf("DAMAGED entries of '%s' cannot be read from %s", key, damage.File))
	} else if err != nil && !errors.As(err, new(resp.Error)) {
		err = resp.Error("ERR entries on disk cannot be read now, try again: " + err.Error())
	}
	return payload, err
}

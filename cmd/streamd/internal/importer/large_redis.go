package importer

import (
	"errors"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/migrate/upload"
	"github.com/streamd/streamd/stream"
)

// A DUMP stops a Redis while it copies the whole value in memory. So a large stream is read with
// XINFO, XPENDING and XRANGE. If clients write meanwhile, the next pass finds a difference.

const (
	// maxDumpBytes is the size of the largest stream that a Redis is asked to dump.
	maxDumpBytes = 64 << 20
	// pageEntries is the largest COUNT of XPENDING and XRANGE.
	pageEntries = 1000
)

var (
	errNeedsDump = errors.New("only DUMP shows all of this stream")
	errVanished  = errors.New("the stream was deleted while it was read")
)

// redisStream reads a large stream from a Redis or Valkey.
type redisStream struct {
	conn *connect.Conn
	key  string

	readTo, last stream.ID
	count        int64 // COUNT of the next XRANGE
	entryBytes   int64 // average size of an entry
}

func (p *Place) openAtRedis(db int, key []byte) (image, error) {
	usage, err := p.askKey(db, key, "MEMORY", "USAGE")
	size, _ := usage.Int()
	if size <= maxDumpBytes {
		return image{}, err
	}
	r := &redisStream{conn: p.Of(key), key: string(key), count: 1}
	v, length, err := r.readRest()
	if errors.Is(err, errNeedsDump) || connect.Code(err) != "" {
		return image{}, nil
	} else if err != nil {
		return image{}, err
	}
	r.last = v.Stream.LastID()
	r.entryBytes = size / max(length, 1)
	payload := encodeLike(nil, &v)
	asDumped, _, err := upload.ReleaseOf(p.server).Convert(payload)
	if err != nil {
		return image{}, err
	}
	large := &largeStream{
		length:    length,
		sizeBytes: size,
		form:      asDumped[0],
		rest:      v.Stream,
		fetch:     r.fetch,
		hash:      beginHash(v.Stream),
	}
	return image{payload: payload, large: large}, nil
}

func idIn(v resp.Value) stream.ID {
	id, _ := stream.ParseID(v.Text, 0)
	return id
}

// numberOr returns the number in a field that may be null, or that older releases lack.
func numberOr(v resp.Value, otherwise int64) int64 {
	if n, ok := v.Int(); ok {
		return n
	}
	return otherwise
}

// readRest returns the stream without its entries, and their number.
func (r *redisStream) readRest() (v rdb.Value, length int64, err error) {
	if _, err := r.conn.Do("XRANGE", r.key, "+", "-"); err != nil { // tests the permission
		return v, 0, err
	}
	reply, err := r.conn.Do("XINFO", "STREAM", r.key, "FULL", "COUNT", "1")
	if err != nil {
		return v, 0, err
	}
	info := connect.Members(reply)
	if numberOr(info["iids-tracked"], 0) > 0 {
		return v, 0, errNeedsDump
	}
	v = rdb.Value{Stream: stream.New(), Groups: groups.New()}
	length = numberOr(info["length"], 0)
	added := numberOr(info["entries-added"], length)
	v.Stream.SetID(idIn(info["last-generated-id"]), idIn(info["max-deleted-entry-id"]), added)
	if seconds, ok := info["idmp-duration"].Int(); ok {
		v.Producers = true
		v.Stream.Idmp().SetConfig(seconds, numberOr(info["idmp-maxsize"], 0))
		v.Stream.Idmp().SetTotals(numberOr(info["iids-added"], 0), numberOr(info["iids-duplicates"], 0))
	}
	for _, group := range info["groups"].Elems {
		info := connect.Members(group)
		if numberOr(info["nacked-count"], 0) > 0 {
			return v, 0, errNeedsDump
		}
		g := v.Groups.Create(info["name"].Text, idIn(info["last-delivered-id"]), numberOr(info["entries-read"], -1))
		for _, consumer := range info["consumers"].Elems {
			if err := r.readConsumer(g, connect.Members(consumer)); err != nil {
				return v, 0, err
			}
		}
	}
	return v, length, nil
}

// readConsumer adds a consumer and its pending entries to g.
//
// XINFO has told when the first entry was delivered, but XPENDING tells only idle times. So each
// page begins with a known entry, whose idle time gives the server's clock.
func (r *redisStream) readConsumer(g *groups.Group, info map[string]resp.Value) error {
	c := g.AddConsumer(info["name"].Text, numberOr(info["seen-time"], 0))
	c.ActiveMS = numberOr(info["active-time"], c.SeenMS)
	var last groups.Pending
	for _, row := range info["pending"].Elems {
		if len(row.Elems) < 3 {
			return errNeedsDump
		}
		last = groups.Pending{ID: idIn(row.Elems[0]), SinceMS: numberOr(row.Elems[1], 0), Count: numberOr(row.Elems[2], 0)}
		g.Put(last.ID, c, last.SinceMS, last.Count)
	}
	for left := numberOr(info["pel-count"], 0) - 1; left > 0; left -= pageEntries {
		count := strconv.FormatInt(min(left, pageEntries)+1, 10)
		page, err := r.conn.Do("XPENDING", r.key, string(g.Name()), last.ID.String(), "+", count, string(c.Name()))
		if err != nil {
			return err
		}
		nowMS := time.Now().UnixMilli() // used if a client has just changed the known entry
		for _, row := range page.Elems {
			if len(row.Elems) < 4 {
				return errNeedsDump
			}
			p := groups.Pending{ID: idIn(row.Elems[0]), Count: numberOr(row.Elems[3], 0)}
			idleMS := numberOr(row.Elems[2], 0)
			if p.ID == last.ID && p.Count == last.Count {
				nowMS = last.SinceMS + idleMS
			}
			p.SinceMS = max(nowMS-idleMS, 0)
			g.Put(p.ID, c, p.SinceMS, p.Count)
			last = p
		}
	}
	return nil
}

// fetch implements largeStream.fetch.
func (r *redisStream) fetch() (*stream.Stream, error) {
	if r.readTo == r.last {
		return nil, nil
	}
	from, _ := r.readTo.Next()
	page, err := r.conn.Do("XRANGE", r.key, from.String(), r.last.String(), "COUNT", strconv.FormatInt(r.count, 10))
	if err != nil && connect.Code(err) != "WRONGTYPE" {
		return nil, err
	}
	if len(page.Elems) == 0 {
		_, err := r.conn.Do("XINFO", "STREAM", r.key)
		if connect.HasCode(err, "ERR", "WRONGTYPE") {
			return nil, errVanished
		}
		return nil, err
	}
	part := stream.New()
	var fields [][]byte
	for _, entry := range page.Elems {
		if len(entry.Elems) < 2 {
			return nil, resp.ErrReply
		}
		fields = fields[:0]
		for _, field := range entry.Elems[1].Elems {
			fields = append(fields, field.Text)
		}
		if err := part.Append(idIn(entry.Elems[0]), fields, nodeLimits); err != nil {
			return nil, err
		}
	}
	r.readTo = part.LastID()
	r.count = min(1+machine.PartBytes/max(part.DataBytes()/part.Len(), r.entryBytes, 1), pageEntries)
	return part, nil
}

package importer

import (
	"cmp"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// largeStream reads the entries of a stream that is too large for one payload. It reads them once,
// and only until the next call of Place.images.
type largeStream struct {
	length    int64
	sizeBytes int64          // an estimate
	form      byte           // type byte of the server's own DUMP, which tells the counters that it knows
	rest      *stream.Stream // has the deadlines of the entries
	// fetch returns the next entries, or nil at the end.
	fetch func() (*stream.Stream, error)

	begun bool     // next was called
	hash  textHash // of the entries that were read, for the fingerprint
	// differs names the first entry that the other server lacks. Verifier.images sets it.
	differs string
}

// next is fetch, and adds the entries to the hash.
func (l *largeStream) next() (*stream.Stream, error) {
	l.begun = true
	part, err := l.fetch()
	if part != nil {
		l.hash.addEntries(part)
	}
	return part, err
}

// each visits the parts that were not read yet.
func (l *largeStream) each(visit func(*stream.Stream) error) error {
	for {
		part, err := l.next()
		if part == nil || err != nil {
			return err
		}
		if err := visit(part); err != nil {
			return err
		}
	}
}

// hashAll reads the entries only for their hash. l may be nil.
func (l *largeStream) hashAll() error {
	if l == nil {
		return nil
	}
	return l.each(func(*stream.Stream) error { return nil })
}

func (h *textHash) addEntries(s *stream.Stream) {
	for entries := s.Scan(stream.MinID, stream.MaxID); entries.Next(); {
		h.buf = entries.AppendEntry(h.buf[:0])
		h.sum = xxh3.HashSeed(h.buf, h.sum)
	}
}

// beginHash returns the hash of a stream before its entries.
func beginHash(s *stream.Stream) (h textHash) {
	h.add("%s", s.LastID())
	return h
}

// askKey sends a command whose last word is a key. It returns an error reply as a value.
func (p *Place) askKey(db int, key []byte, words ...string) (resp.Value, error) {
	replies, err := p.Each(db, [][]byte{key}, words)
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], nil
}

// openLarge returns the image of a large stream. Its field large is nil if the key needs a DUMP:
// it is something else, or the server does not offer the commands.
func (p *Place) openLarge(db int, key []byte) (i image, err error) {
	if p.isStreamd() {
		i, err = p.openAtStreamd(db, key)
	} else {
		i, err = p.openAtRedis(db, key)
	}
	if i.large == nil || err != nil {
		return image{}, err
	}
	deadline, err := p.askKey(db, key, p.deadlineCommand())
	timed := p.imageOf(resp.Value{Kind: '$', Text: i.payload}, deadline)
	if timed.payload == nil {
		return image{}, err
	}
	i.deadlineMS = timed.deadlineMS
	return i, err
}

// errDelayed refuses a large stream, as DUMP refuses a small one.
const errDelayed = resp.Error("ERR the stream has " + connect.HasDelayed + ", which only XIMPORT carries")

func (p *Place) openAtStreamd(db int, key []byte) (image, error) {
	options, err := p.askKey(db, key, "XCFGGET")
	size := connect.Pairs(options).Int("bytes-memory") + p.bytesOnDisk(options)
	if size <= imageBytes {
		return image{}, err
	}
	reply, err := p.askKey(db, key, "XIMPORT", "OPEN")
	if len(reply.Elems) < 3 {
		return image{}, err
	}
	i := image{payload: reply.Elems[2].Text}
	v, err := rdb.DecodeWhole(i.payload)
	if err != nil {
		return image{}, fmt.Errorf("read %s: %w", resp.Quote(key), err)
	}
	if !p.whole {
		i.payload = rdb.AppendStream(nil, v.Stream, v.Groups, string(reply.Elems[1].Text) == "1")
		if v.Stream.NumDelayed() > v.Stream.NumSchedules() {
			i.refused = errDelayed
		}
	}
	i.large = &largeStream{sizeBytes: size, rest: v.Stream, hash: beginHash(v.Stream)}
	i.large.form = i.payload[0]
	i.large.length, _ = reply.Elems[0].Int()
	i.large.fetch = func() (*stream.Stream, error) {
		reply, err := p.askKey(db, key, "XIMPORT", "READ")
		if err := cmp.Or(err, p.Of(key).ReplyError(reply)); err != nil || reply.IsNull() {
			return nil, err
		}
		part, err := rdb.Decode(reply.Text)
		return part.Stream, err
	}
	return i, nil
}

// inParts returns a reader of a stream that is in memory.
func inParts(s *stream.Stream) *largeStream {
	c := s.Scan(stream.MinID, stream.MaxID)
	left := s.Len()
	fetch := func() (part *stream.Stream, err error) {
		if left == 0 {
			return nil, nil
		}
		for part = stream.New(); err == nil && part.DataBytes() < machine.PartBytes && c.Next(); left-- {
			err = part.Append(c.ID(), c.Fields(nil), nodeLimits)
		}
		return part, err
	}
	return &largeStream{length: s.Len(), sizeBytes: s.DataBytes(), rest: s, fetch: fetch, hash: beginHash(s)}
}

// nodeLimits are the default sizes of nodes.
var nodeLimits = stream.Limits{NodeMaxBytes: 4096, NodeMaxEntries: 100}

// encodeLike returns the payload of a stream, whole if the model is.
func encodeLike(model []byte, v *rdb.Value) []byte {
	if rdb.IsWhole(model) {
		return rdb.EncodeWhole(v.Stream, v.Groups)
	}
	return rdb.AppendStream(nil, v.Stream, v.Groups, !v.Producers)
}

// split turns the DUMP of a stream into the image of a large one. It leaves other images alone.
func (i image) split() image {
	if i.large != nil || i.payload == nil || rdb.IsString(i.payload) || rdb.IsCollection(i.payload) {
		return i
	}
	v, err := decode(i.payload)
	if err != nil || v.Type != rdb.Stream {
		return i
	}
	i.large = inParts(v.Stream)
	i.large.form = i.payload[0]
	v.Stream = v.Stream.WithoutEntries()
	i.payload = encodeLike(i.payload, &v)
	return i
}

// joined is the reverse of split, for a target that denies the commands for parts. It returns
// resp.ErrStringTooLong if one request cannot carry the stream. onPart is called for each part.
func (i image) joined(onPart func() error) (image, error) {
	if i.large.sizeBytes > maxWordBytes {
		return image{}, resp.ErrStringTooLong
	}
	v, err := decode(i.payload)
	if err != nil {
		return image{}, err
	}
	entries := stream.New()
	err = i.large.each(func(part *stream.Stream) error {
		if !entries.Join(part) {
			return rdb.ErrFormat
		}
		return onPart()
	})
	if err != nil {
		return image{}, err
	}
	v.Stream.TakeEntries(entries)
	payload := encodeLike(i.payload, &v)
	if len(payload) > maxWordBytes {
		return image{}, resp.ErrStringTooLong
	}
	return image{payload: payload, deadlineMS: i.deadlineMS}, nil
}

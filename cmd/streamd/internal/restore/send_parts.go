package restore

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc64"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A large value is assembled under a temporary key, whose deadline each part extends.

// partLifeMS is how long a temporary key waits for its next part, or for the next run.
const partLifeMS = "900000"

var errPartsLost = keyError{errors.New("the server has lost parts of it: run the command again")}

// temporary returns a name in the slot of the key.
func (k *Key) temporary(seed uint64) string {
	for prefix := []byte(k.name + ":restoring:"); ; seed++ {
		if name := strconv.AppendUint(prefix, seed, 36); machine.Slot(name) == k.slot {
			return string(name)
		}
	}
}

// number sends a command that may run twice, and answers a number.
func (s *Sender) number(words ...string) (int64, error) {
	v, err := s.client.Do(words...)
	n, _ := v.Int()
	return n, err
}

func (s *Sender) prolong(temporary string) error {
	n, err := s.number("PEXPIRE", temporary, partLifeMS)
	if err == nil && n == 0 {
		return errPartsLost
	}
	return err
}

// discardAfter deletes temporary keys after a refusal. After a break they stay until they expire.
func (s *Sender) discardAfter(err error, temporaries ...string) {
	if errors.As(err, new(keyError)) || connect.Code(err) != "" && !connect.Passes(err) {
		_, _ = s.client.Once(append([]string{"DEL"}, temporaries...)...)
	}
}

// finish sends a command that uses up a temporary key.
func (s *Sender) finish(words ...string) (reply string, err error) {
	r := ask(words...)
	if err := exchange(s.client, r); err != nil || r.doubted && errors.Is(r.refusal, resp.ErrNoSuchKey) {
		return "", err
	}
	return r.reply, r.refusal
}

// sendLarge sends a value that is no stream. A part must not arrive twice, so each attempt begins
// anew.
func (s *Sender) sendLarge(p parcel) (err error) {
	name := p.temporary(rand.Uint64())
	defer func() { s.discardAfter(err, name) }()
	if err := s.client.Retry(func() error { return s.sendParts(p, name) }); err != nil {
		return err
	}
	deadline, rename := []string{"PERSIST", name}, "RENAMENX"
	if p.DeadlineMS != 0 {
		deadline = []string{"PEXPIREAT", name, p.deadline()}
	}
	if s.Replace {
		rename = "RENAME"
	}
	if _, err := s.client.Do(deadline...); err != nil {
		return err
	}
	reply, err := s.finish(rename, name, p.name)
	if reply == "0" {
		return resp.Error("BUSYKEY the key exists")
	}
	return err
}

func (s *Sender) sendParts(p parcel, name string) error {
	how, life := "REPLACE", partLifeMS
	for part := range p.Parts() {
		if _, err := s.client.Once("RESTORE", name, life, string(part), how); err != nil {
			return err
		}
		// A key that a later part has made anew has no deadline.
		if v, err := s.client.Once("PEXPIRE", name, partLifeMS, "XX"); err != nil || string(v.Text) == "0" {
			return cmp.Or[error](err, errPartsLost)
		}
		how, life = "JOIN", "0"
		s.step.Add(int64(len(part)))
	}
	return nil
}

// sendStream sends a stream of any size, and merges it if that is wanted.
func (s *Sender) sendStream(p parcel) error {
	whole := func() (*groups.Set, error) { return p.Groups, nil }
	if s.Replace && !s.merges(p.Key) {
		return s.place(p, p.Stream, whole, "REPLACE")
	}
	if !p.taken {
		if err := s.place(p, p.Stream, whole); connect.Code(err) != "BUSYKEY" || !s.Merge {
			return err
		}
	}
	return s.merge(p)
}

// place asks for the groups only when the entries have arrived, which may take long.
func (s *Sender) place(p parcel, from *stream.Stream, groupsOf func() (*groups.Set, error), how ...string) (err error) {
	entries, rest := p.temporary(fingerprint(from)), p.temporary(rand.Uint64())
	defer func() { s.discardAfter(err, entries, rest) }()
	if err := s.sendEntries(from, entries); err != nil {
		return err
	}
	all, err := groupsOf()
	if err == nil {
		err = s.sendRest(rdb.EncodeWhole(from.WithoutEntries(), all), rest)
	}
	if err == nil {
		_, err = s.finish(append([]string{"XIMPORT", "PLACE", p.name, entries, rest, p.deadline()}, how...)...)
	}
	return err
}

// fingerprint lets a later run find the entries that have arrived.
func fingerprint(s *stream.Stream) uint64 {
	text := fmt.Append(nil, s.FirstID(), s.LastID(), s.Len(), s.EntriesAdded(), s.DataBytes())
	if c := s.ScanReverse(stream.MinID, stream.MaxID); c.Next() {
		text = slices.Concat(c.Fields([][]byte{text})...)
	}
	return crc64.Checksum(text, crc64.MakeTable(crc64.ECMA))
}

// sendEntries sends the entries that a temporary stream lacks.
func (s *Sender) sendEntries(from *stream.Stream, name string) error {
	if _, err := s.client.Do("XIMPORT", "RESTORE", name, "0", string(rdb.Untrimmed(from)), "NX"); err != nil && connect.Code(err) != "BUSYKEY" {
		return err
	}
	if err := s.prolong(name); err != nil {
		return err
	}
	arrived, err := s.number("XLEN", name)
	if err != nil {
		return err
	}
	left := from.Clone()
	left.Trim(stream.Trim{MaxLen: max(from.Len()-arrived, 0)})
	for part := range left.Parts(mostAtOnce / 4) {
		payload := string(rdb.AppendStream(nil, part, groups.New(), true))
		join := ask("RESTORE", name, partLifeMS, payload, "JOIN")
		if err := exchange(s.client, join, ask("PEXPIRE", name, partLifeMS)); err != nil {
			return err
		}
		if twice := join.doubted && connect.Code(join.refusal) == "ERR"; join.refusal != nil && !twice {
			return join.refusal
		}
		s.step.Add(int64(len(payload)))
	}
	if arrived, err = s.number("XLEN", name); err == nil && arrived != from.Len() {
		return errPartsLost
	}
	return err
}

// sendRest puts a payload into a temporary string, in pieces that a cluster takes.
func (s *Sender) sendRest(payload []byte, name string) error {
	if len(payload) > machine.MaxStringBytes {
		return keyError{errors.New("its pending and delayed entries take more than 512 MiB: restore into a directory instead")}
	}
	_, err := s.client.Do("SET", name, "", "PX", partLifeMS)
	for at := 0; at < len(payload) && err == nil; at += int(mostAtOnce) {
		_, err = s.client.Do("SETRANGE", name, strconv.Itoa(at), string(payload[at:min(at+int(mostAtOnce), len(payload))]))
	}
	return err
}

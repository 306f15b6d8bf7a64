package restore

import (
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
	"github.com/streamd/streamd/server/migrate/upload"
	"github.com/streamd/streamd/stream"
)

// temporary returns a name in the slot of the key.
func (k *Key) temporary(seed uint64) string {
	for prefix := []byte(k.name + ":restoring:"); ; seed++ {
		if name := strconv.AppendUint(prefix, seed, 36); machine.Slot(name) == k.slot {
			return string(name)
		}
	}
}

// number sends a command that is safe to repeat, and returns its integer reply.
func (s *Sender) number(words ...string) (int64, error) {
	v, err := s.client.Do(words...)
	n, _ := v.Int()
	return n, err
}

// discardAfter deletes a temporary key after the server has refused a command. After a lost
// connection the key stays until it expires.
func (s *Sender) discardAfter(err error, temporary string) {
	if errors.As(err, new(keyError)) || connect.Code(err) != "" && !connect.Retryable(err) {
		_, _ = s.client.Once("DEL", temporary)
	}
}

// repeat is Do for the steps of an upload. It ignores the errors of a step that has run twice: a
// stream refuses the same entries, and the last step has already consumed the temporary key.
func (s *Sender) repeat(words ...string) (resp.Value, error) {
	replies, inDoubt, err := s.client.DoAllInDoubt(words)
	refusal := replies[0].Err()
	if err != nil || inDoubt[0] && (errors.Is(refusal, resp.ErrNoSuchKey) || words[0] == "RESTORE" && connect.Code(refusal) == "ERR") {
		return resp.Value{}, err
	}
	return replies[0], refusal
}

// sendLarge sends a value that is no stream. A part must not arrive twice, so each attempt begins
// anew.
func (s *Sender) sendLarge(p outgoingKey) (err error) {
	name := p.temporary(rand.Uint64())
	defer func() { s.discardAfter(err, name) }()
	if err := s.client.Retry(func() error {
		value := upload.Value{Do: s.client.Once, Name: name}
		for part := range p.Parts() {
			if err := value.Add(part); err != nil {
				return err
			}
			s.step.Add(int64(len(part)))
		}
		return nil
	}); err != nil {
		return err
	}
	return (&upload.Value{Do: s.repeat, Name: name}).Rename(p.name, p.DeadlineMS, s.Replace)
}

// sendStream sends a stream of any size, and merges it if that is wanted.
func (s *Sender) sendStream(p outgoingKey) error {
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

// place uploads the entries of a stream, and then moves it to its key together with its groups. It
// calls groupsOf only after the upload, which may take long.
func (s *Sender) place(p outgoingKey, from *stream.Stream, groupsOf func() (*groups.Set, error), how ...string) (err error) {
	value := &upload.Value{Do: s.repeat, Name: p.temporary(fingerprint(from))}
	defer func() { s.discardAfter(err, value.Name) }()
	if err := s.sendEntries(from, value); err != nil {
		return err
	}
	all, err := groupsOf()
	if err != nil {
		return err
	}
	rest := rdb.EncodeWhole(from.WithoutEntries(), all)
	if len(rest) > machine.MaxStringBytes {
		return keyError{errors.New("its pending and delayed entries take more than 512 MiB: restore into a directory instead")}
	}
	return value.Place(p.name, p.DeadlineMS, p.temporary(rand.Uint64()), rest, how...)
}

// fingerprint identifies the entries of a stream, so that a later run can resume their upload.
func fingerprint(s *stream.Stream) uint64 {
	text := fmt.Append(nil, s.FirstID(), s.LastID(), s.Len(), s.EntriesAdded(), s.DataBytes())
	if c := s.ScanReverse(stream.MinID, stream.MaxID); c.Next() {
		text = slices.Concat(c.Fields([][]byte{text})...)
	}
	return crc64.Checksum(text, crc64.MakeTable(crc64.ECMA))
}

// sendEntries sends the entries that a temporary stream lacks.
func (s *Sender) sendEntries(from *stream.Stream, to *upload.Value) error {
	if _, err := s.client.Do("XIMPORT", "RESTORE", to.Name, "0", string(rdb.Untrimmed(from)), "NX"); err != nil &&
		connect.Code(err) != "BUSYKEY" {
		return err
	}
	if err := to.Renew(); err != nil {
		return err
	}
	arrived, err := s.number("XLEN", to.Name)
	if err != nil {
		return err
	}
	left := from.Clone()
	left.Trim(stream.Trim{MaxLen: max(from.Len()-arrived, 0)})
	for part := range left.Parts(maxAtOnce / 4) {
		payload := rdb.AppendStream(nil, part, groups.New(), true)
		if err := to.Add(payload); err != nil {
			return err
		}
		s.step.Add(int64(len(payload)))
	}
	if arrived, err = s.number("XLEN", to.Name); err == nil && arrived != from.Len() {
		return upload.ErrLost
	}
	return err
}

package backup

import (
	"context"
	"errors"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup/objects"
)

// Owner identifies the server or cluster that writes an era. Only the owner of the newest era
// changes a history.
type Owner struct {
	Era    int    `json:"era"`
	ID     string `json:"id"`     // id of the cluster, or of the single server's directory
	Token  string `json:"token"`  // random, because an emptied target reuses the numbers of eras
	Shards int    `json:"shards"` // number of shards when the era began; splits add the others

	Encrypted bool `json:"encrypted,omitempty"`
	Origin

	// Diverged reports whether the owner has the same logs as the last one, but lacks their end.
	// A takeover by a copy sets it too if the last owner still runs.
	Diverged bool `json:"diverged,omitempty"`
	// Recheck reports whether the first base of each shard must verify the bundles in the target.
	Recheck bool `json:"recheck,omitempty"`

	Takeover Takeover `json:"takeover,omitzero"`
}

// Takeover describes the XBACKUP TAKEOVER that began an era. Releases up to 0.6.0 recorded none.
type Takeover struct {
	// Restored reports whether a restore made the owner's data, which has had no era since.
	Restored bool `json:"restored,omitempty"`
	// Contested reports whether a restored or outdated copy took over while the owner might run.
	Contested bool `json:"contested,omitempty"`
	// Resumes is the era that reaches furthest of those whose uploads are all in the owner's logs.
	Resumes int `json:"resumes,omitempty"`
}

// version returns a version that keeps nodes of release 0.4.0 from adding plain data to an
// encrypted era.
func (o Owner) version() int {
	if o.Encrypted {
		return 2
	}
	return 1
}

// Claim begins the era. It returns objects.ErrExists if somebody else was first.
func (o Owner) Claim(ctx context.Context, s objects.Store) error {
	if err := Mark(ctx, s); err != nil {
		return err
	}
	return s.Put(ctx, ownerName(o.Era), encodeRecord(&o))
}

// Restate stores the owner record of the era again, after the target has lost or damaged it.
func (o Owner) Restate(ctx context.Context, s objects.Store) error {
	_ = s.Delete(ctx, ownerName(o.Era)) // fails without the permission, which a lost record does not need
	return o.Claim(ctx, s)
}

// Head says how far a line reaches. Each upload ends with a head of the next serial number. No
// object is overwritten, so only one of two writers can continue a head.
type Head struct {
	Line
	Serial uint64           `json:"serial"`
	At     journal.Position `json:"at"`
	// UntilMS is a time such that all writes acknowledged before it are in the log up to At.
	UntilMS int64 `json:"until_ms"`
	// StretchMS is the time in the name of the last stretch. UntilMS advances beyond it while the
	// shard is idle.
	StretchMS int64 `json:"stretch_ms"`

	Based    bool  `json:"based"`     // there is a base or a split after the last gap
	WholeMS  int64 `json:"whole_ms"`  // the last UntilMS at which the line could be restored
	RawBytes int64 `json:"raw_bytes"` // uncompressed size of the changes since the newest base

	GapIndex  uint64 `json:"gap_index"` // where the last gap ends
	BaseIndex uint64 `json:"base_index"`
	BaseMS    int64  `json:"base_ms"` // 0: the line has no base
	BaseBytes int64  `json:"base_bytes"`

	Key   string `json:"key,omitempty"`    // Recipients.ID of the writer
	KeyMS int64  `json:"key_ms,omitempty"` // when that key replaced another one

	ConfigMS int64 `json:"config_ms,omitempty"` // time of the newest users and settings

	Writer  string `json:"writer"`  // identifies a data directory on a running machine
	Stopped bool   `json:"stopped"` // the writer was about to stop

	IntervalMS int64 `json:"interval_ms,omitempty"` // backup-interval of the writer; 0 up to 0.6.0

	Footprint Footprint `json:"footprint,omitzero"`
	Idle      []Idle    `json:"idle,omitempty"` // other lines of the era; never changed in place
}

// Idle records that a line has not changed since one of its heads. It saves writing a head for each
// idle shard.
type Idle struct {
	Line
	Serial  uint64           `json:"serial"`
	At      journal.Position `json:"at"`
	UntilMS int64            `json:"until_ms"`
}

// version returns a version that keeps release 0.4.0 from taking the old heads of idle shards for
// the newest moment.
func (h *Head) version() int {
	if len(h.Idle) > 0 {
		return 2
	}
	return 1
}

// Extend advances h.UntilMS by an Idle record from another head, and reports whether it did.
func (h *Head) Extend(i Idle) bool {
	if i.Line != h.Line || i.At != h.At || i.UntilMS <= h.UntilMS {
		return false
	}
	h.UntilMS = i.UntilMS
	h.noteWhole()
	return true
}

func (h *Head) noteWhole() {
	if h.Based && h.UntilMS >= h.BaseMS {
		h.WholeMS = h.UntilMS
	}
}

// putCounted is putOnce for an object of the footprint.
func (h *Head) putCounted(ctx context.Context, s objects.Store, name string, data []byte) error {
	err := s.Put(ctx, name, data)
	h.Footprint.add(int64(len(data)), err == nil)
	if errors.Is(err, objects.ErrExists) {
		return nil
	}
	return err
}

func (h *Head) mark() mark { return mark{h.At.Index, h.StretchMS} }

// Append stores changes that continue h, and advances h to their end. Put commits them.
func (h *Head) Append(ctx context.Context, s objects.Store, c *Changes, untilMS int64) error {
	if idle := (mark{h.At.Index, h.UntilMS}); idle != h.mark() { // record the idle time, so that it can be restored without c
		if err := putOnce(ctx, s, h.stretchName(h.mark(), idle, idleKind), nil); err != nil {
			return err
		}
		h.StretchMS = h.UntilMS
	}
	if c.Split != nil {
		if err := h.putCounted(ctx, s, h.splitName(c.Split.Index), encodeRecord(c.Split)); err != nil {
			return err
		}
	}
	to := mark{c.Last.Index, max(untilMS, h.UntilMS)}
	name := h.stretchName(h.mark(), to, changesKind)
	stored, err := encryptData(s, name, c.Data)
	if err != nil {
		return err
	}
	if err := h.putCounted(ctx, s, name, stored); err != nil {
		return err
	}
	h.At, h.UntilMS, h.StretchMS, h.RawBytes = c.Last, to.untilMS, to.untilMS, h.RawBytes+c.RawBytes
	return nil
}

// Skip notes that the changes up to a position will never be stored, and moves h there.
func (h *Head) Skip(ctx context.Context, s objects.Store, to journal.Position) error {
	if err := putOnce(ctx, s, h.stretchName(h.mark(), mark{to.Index, h.UntilMS}, gapKind), nil); err != nil {
		return err
	}
	h.At, h.StretchMS, h.GapIndex, h.Based = to, h.UntilMS, to.Index, false
	return nil
}

// UseKey notes the Recipients.ID of the objects that follow.
func (h *Head) UseKey(key string, nowMS int64) {
	if h.Key != key && h.Serial > 0 {
		h.KeyMS = max(nowMS, h.BaseMS)
	}
	h.Key = key
}

// NeedsOldKey reports whether a restore needs the previous key, because the recipients have changed
// since the newest base.
func (h *Head) NeedsOldKey() bool { return h.KeyMS > 0 && h.BaseMS <= h.KeyMS }

// Rebase records b as the newest base of h. It ignores b if b is nil, of another line, before the
// last gap, or not newer than the current base.
func (h *Head) Rebase(b *Base) {
	if b != nil && b.Line == h.Line && b.Index >= h.GapIndex && (!h.Based || b.AtMS > h.BaseMS) {
		h.Based, h.BaseIndex, h.BaseMS, h.BaseBytes, h.RawBytes = true, b.Index, b.AtMS, b.Bytes, 0
		h.Footprint.Bytes = 0
	}
}

// Put stores h as the next head. It returns objects.ErrExists if another writer was first.
func (h *Head) Put(ctx context.Context, s objects.Store) error {
	h.Serial++
	h.noteWhole()
	if err := s.Put(ctx, h.headName(h.Serial), encodeRecord(h)); err != nil {
		return err
	}
	_ = h.DeletePrevious(ctx, s) // if it stays, Expire deletes it
	return nil
}

// DeletePrevious deletes the head that h has replaced.
func (h *Head) DeletePrevious(ctx context.Context, s objects.Store) error {
	if h.Serial < 2 {
		return nil
	}
	return s.Delete(ctx, h.headName(h.Serial-1))
}

// Present is a listing of the owners and heads in a target.
type Present struct {
	Era     int             // the newest; 0: the target has no history
	Serials map[Line]uint64 // serials of the newest heads
}

// ReadPresent lists the owners and heads.
func ReadPresent(ctx context.Context, s objects.Store) (Present, error) {
	p := Present{Serials: map[Line]uint64{}}
	for info, err := range s.List(ctx, nowFolder) {
		if err != nil {
			return p, err
		}
		kind, line, numbers := parseName(info.Name)
		p.Era = max(p.Era, line.Era)
		if kind == headKind {
			p.Serials[line] = max(p.Serials[line], numbers[0])
		}
	}
	return p, nil
}

// ReadOwner reads who writes an era.
func ReadOwner(ctx context.Context, s objects.Store, era int) (o Owner, err error) {
	err = readRecord(ctx, s, ownerName(era), &o)
	return o, err
}

// ReadHead reads a head. It is missing if the next one has replaced it since the listing.
func ReadHead(ctx context.Context, s objects.Store, l Line, serial uint64) (h Head, err error) {
	err = readRecord(ctx, s, l.headName(serial), &h)
	return h, err
}

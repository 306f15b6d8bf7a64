package importer

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// record says which keys of a target are copies from one source, and with which values. The target
// stores it as notes of XIMPORT (docs/internals/format/state.md), so the next run finds it from any
// machine. A key is noted before it is written, so an interruption leaves no copy unknown.
type record struct {
	to     *Place   // separate connections, because a Copier's have replies outstanding
	source []string // see Place.identities
	keys   map[uint64]copied
	stored bool // the target keeps notes; otherwise the record ends with this run
	inUse  bool // an earlier run has left keys in the record

	series  int64    // number of the series to which notes are added
	notes   int      // how many notes that series has
	earlier []string // name prefixes of the earlier series of this source
	unsent  []byte   // pairs for the next note
	stale   bool     // the notes have pairs that are out of date
}

// copied has the fingerprints of a key's last two copies: the last one may not have arrived.
type copied struct {
	last, before uint64
	seen         bool // this pass has met the key
}

func (c copied) is(value uint64) bool { return value != 0 && (value == c.last || value == c.before) }

const (
	notePrefix = "{import}1:" // with the version of the text; the tag keeps all notes in one shard
	pairBytes  = 16
	noteBytes  = 256 << 10
)

// openRecord reads the record of a source from a target.
func openRecord(from, to *Place) (*record, error) {
	own, err := Open(to.Conn(to.Nodes[0].Addr))
	if err != nil {
		return nil, err
	}
	own.whole = own.dumpsWhole()
	r := &record{to: own, source: from.identities(), keys: map[uint64]copied{}, series: time.Now().UnixNano()}
	_, err = r.ask("FORGET", r.prefix()) // deletes nothing, but needs the same permissions as a note
	if connect.Unavailable(err) {
		return r, nil
	}
	r.stored = true
	if err == nil {
		err = r.read()
	}
	if err != nil {
		own.Close()
		return nil, err
	}
	return r, nil
}

func (r *record) prefix() string { return fmt.Sprintf("%s%016x:", notePrefix, r.series) }

func (r *record) read() error {
	for name := notePrefix; ; {
		v, err := r.ask("NEXT", name)
		if err != nil || len(v.Elems) != 2 {
			return err
		}
		name = string(v.Elems[0].Text)
		rest, ours := strings.CutPrefix(name, notePrefix)
		if !ours {
			return nil
		}
		digits, _, _ := strings.Cut(rest, ":")
		series, _ := strconv.ParseInt(digits, 16, 64)
		r.series = max(r.series, series+1)
		source, pairs, _ := bytes.Cut(v.Elems[1].Text, []byte("\n"))
		names := strings.Split(string(source), "\t")
		if !slices.ContainsFunc(names, func(id string) bool { return slices.Contains(r.source, id) }) {
			continue
		}
		r.earlier, r.inUse = slices.Compact(append(r.earlier, notePrefix+digits+":")), true
		for ; len(pairs) >= pairBytes; pairs = pairs[pairBytes:] {
			key := binary.LittleEndian.Uint64(pairs)
			r.keys[key] = copied{last: binary.LittleEndian.Uint64(pairs[8:]), before: r.keys[key].last}
		}
	}
}

// ask sends a subcommand of XIMPORT. It connects anew if the connection broke or the leader
// changed.
func (r *record) ask(words ...string) (v resp.Value, err error) {
	send := func() error {
		v, err = r.to.Of([]byte(notePrefix)).Do(append([]string{"XIMPORT"}, words...)...)
		return err
	}
	err = r.to.Recover(send(), send)
	return v, err
}

// note records that the target has, or will get, a copy with this fingerprint.
func (r *record) note(key, value uint64) {
	c, known := r.keys[key]
	if !known || c.last != value {
		c.last, c.before, r.stale = value, c.last, r.stale || known
		r.queue(key, value)
	}
	c.seen = true
	r.keys[key] = c
}

func (r *record) queue(key, value uint64) {
	if r.stored {
		r.unsent = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(r.unsent, key), value)
	}
}

// keep marks a key as still in use, if the record has it.
func (r *record) keep(key uint64) {
	if c, known := r.keys[key]; known {
		c.seen = true
		r.keys[key] = c
	}
}

func (r *record) forget(key uint64) {
	delete(r.keys, key)
	r.stale = true
}

// flush sends the pairs that were noted since the last call. r may be nil.
func (r *record) flush() error {
	for r != nil && len(r.unsent) > 0 {
		n := min(len(r.unsent), noteBytes)
		text := strings.Join(r.source, "\t") + "\n" + string(r.unsent[:n])
		if _, err := r.ask("NOTE", fmt.Sprintf("%s%08x", r.prefix(), r.notes), text); err != nil {
			return err
		}
		r.unsent, r.notes = r.unsent[n:], r.notes+1
	}
	return nil
}

// endPass replaces the notes by a new series if they have stale pairs. everything says that the
// pass has looked at all keys, so the keys that it has not met are gone.
func (r *record) endPass(everything bool) error {
	n := len(r.keys)
	maps.DeleteFunc(r.keys, func(_ uint64, c copied) bool { return everything && !c.seen })
	for key, c := range r.keys {
		r.keys[key] = copied{last: c.last}
	}
	if !r.stored || !r.stale && n == len(r.keys) {
		return r.flush()
	}
	r.earlier = append(r.earlier, r.prefix())
	r.series, r.notes, r.unsent = max(r.series+1, time.Now().UnixNano()), 0, nil
	for key, c := range r.keys {
		r.queue(key, c.last)
	}
	if err := r.flush(); err != nil {
		return err
	}
	for _, prefix := range r.earlier {
		if _, err := r.ask("FORGET", prefix); err != nil {
			return err
		}
	}
	r.earlier, r.stale = nil, false
	return nil
}

// identities returns the names by which a later run recognises a source; one match is enough.
// Addresses outlast a restart, and replication ids outlast a failover or a new address.
func (p *Place) identities() []string {
	all := p.Members()
	for _, n := range p.Nodes {
		all = append(all, n.RemoteAddr().String())
	}
	here, _ := os.Hostname()
	for i, addr := range all {
		if host, _, _ := net.SplitHostPort(addr); host == "" || host == "localhost" || net.ParseIP(host).IsLoopback() {
			all[i] += "@" + here // on another machine it is another server
		}
	}
	for _, n := range p.Nodes {
		info, _ := askInfo(n, "replication") // the addresses remain
		for _, id := range []string{info["master_replid"], info["master_replid2"]} {
			if strings.Trim(id, "0") != "" && p.Shards == 0 { // a streamd cluster shows the id of a shard
				all = append(all, id)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

package store

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
)

// Record is one record of a group in a node's log, in human-readable form.
type Record struct {
	Text  string // description of the record, without the ops
	Group uint16
	Ops   []byte // ops of an entry; nil for other records
}

// Meta reports whether the ops are JSON lines of the meta group (MembersGroup), rather than ops of
// a shard.
func (r *Record) Meta() bool { return r.Group == MembersGroup }

// DescribeRecord decodes the payload of a group's frame. The ops of the result share the memory of
// payload.
func DescribeRecord(h *aof.Header, payload []byte) (Record, error) {
	d := Record{Group: h.Group}
	r, err := decodeRecord(h, payload)
	if err != nil {
		return d, err
	}
	switch {
	case r.kind == recordTrim && r.log.Index == trimAll:
		d.Text = "all entries before are gone"
		return d, nil
	case r.kind == recordTrim:
		d.Text = fmt.Sprintf("entries below %d are gone", r.log.Index)
		return d, nil
	}
	d.Text = fmt.Sprintf("entry %d term %d %s", r.log.Index, r.log.Term, r.log.Type)
	if r.kind == recordCopy {
		d.Text += ", a copy"
	}
	if r.log.Type == raft.LogConfiguration {
		d.Text += ":" + describeServers(raft.DecodeConfiguration(r.log.Data))
	}
	if r.log.Type != raft.LogCommand {
		return d, nil
	}
	e, err := DecodeEntry(r.log.Data)
	if err != nil {
		return d, err
	}
	d.Text += fmt.Sprintf(", proposer %016x, ", e.Proposer)
	if e.Kind == EntryStart {
		d.Text += "begins a leader's term"
		return d, nil
	}
	if e.Kind == EntrySplit {
		s, err := e.Split()
		d.Text += fmt.Sprintf("splits off the slots %s as shard %d, and keeps %s", s.Give, s.Child+FirstShard, s.Keep)
		return d, err
	}
	d.Text += fmt.Sprintf("frames after %d to %d", e.Prev, e.Last)
	d.Ops = e.Ops
	return d, nil
}

func describeServers(c raft.Configuration) (text string) {
	for _, s := range c.Servers {
		what := "votes"
		if s.Suffrage != raft.Voter {
			what = "learns"
		}
		text += fmt.Sprintf(" %s %s", s.ID, what)
	}
	return text
}

// DescribeSnapshot reads and describes the head of a group's snapshot. The rest of the body, which
// r has not read, is the state.
func DescribeSnapshot(r *aof.SnapshotReader) (text string, err error) {
	meta, at, err := ReadHead(r)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("of a group: term %d, members as of entry %d:%s; the state is that after entry %d",
		meta.Term, meta.ConfigurationIndex,
		describeServers(meta.Configuration), at.Index), nil
}

package machine

import (
	"encoding/binary"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
)

// Source says which other server the keys are copied from, and how far the copy has progressed. The
// op Follow changes it, in the same frame of the log as the keys. So after a crash the copy resumes
// exactly where it stopped.
type Source struct {
	Addr    string // host and port, or the path of files; "": the keys are this server's own
	Typed   bool   // a command has chosen the source, not the configuration
	Partial bool   // a snapshot of the source is being loaded: some keys are still missing
	ID      string // replication id of the source; "": there is no position yet
	Offset  int64  // replication offset of the last byte applied to the keys
	DB      int    // the database that is selected in the source's commands
	Left    int64  // how much could not be copied: keys, commands, libraries of functions
	// Unusable is how much of Left is damaged or belongs to modules. It needs feature level 4.
	Unusable int64
}

// FromFiles is the prefix of Source.Addr when the source is the files of a Redis.
const FromFiles = "file:"

// importState is the state that imports keep beside the Source.
type importState struct {
	suspending bool        // the policies are suspended until the copy ends; see HoldPolicies
	suspended  policy.List // the suspended policies
	notes      importNotes
}

// Source returns where the keys come from.
func (m *Machine) Source() Source { return m.source }

// Follows reports whether the keys are copied from another server.
func (m *Machine) Follows() bool { return m.source.Addr != "" }

// SourceOp turns op into a Follow op that sets the source to s. If s differs from `before` only in
// its position, the op omits the address and the id.
func SourceOp(op *Op, before, s *Source) {
	op.Reset()
	op.Kind, op.N[FollowOffset], op.N[FollowDB] = Follow, s.Offset, int64(s.DB)
	op.N[FollowLeft], op.N[FollowUnusable] = s.Left, s.Unusable
	if s.Addr == before.Addr && s.ID == before.ID && s.Typed == before.Typed && s.Partial == before.Partial && s.Addr != "" {
		op.Flags = FollowOn
		return
	}
	op.SetSourceAddr([]byte(s.Addr))
	op.SetSourceID([]byte(s.ID))
	if s.Typed {
		op.Flags |= FollowTyped
	}
	if s.Partial {
		op.Flags |= FollowPartial
	}
}

func (m *Machine) applyFollow(op *Op, w *resp.Writer) Result {
	s := &m.source
	if op.Flags&FollowOn == 0 {
		*s = Source{
			Addr: string(op.SourceAddr()), ID: string(op.SourceID()),
			Typed: op.Flags&FollowTyped != 0, Partial: op.Flags&FollowPartial != 0,
		}
	}
	s.Offset, s.DB, s.Left, s.Unusable = op.N[FollowOffset], int(op.N[FollowDB]), op.N[FollowLeft], op.N[FollowUnusable]
	if m.policies.Len() > 0 {
		m.HoldPolicies(op)
	} else if m.imports.suspending && !m.Follows() {
		m.releasePolicies()
	}
	w.OK()
	return Changed | Quiet
}

// Flags of the source in the header of a snapshot.
const (
	sourceTyped = 1 << iota
	sourcePartial
	sourceSuspended
	sourceUnusable
	sourceNotes
	sourceFlagsEnd
)

// appendSource appends the source as it is in the header of a snapshot.
func appendSource(b []byte, s *Source, x *importState) []byte {
	flags := byte(0)
	for bit, set := range []bool{s.Typed, s.Partial, x.suspending, s.Unusable != 0, len(x.notes) > 0} {
		if set {
			flags |= 1 << bit
		}
	}
	b = append(appendBytes(appendBytes(b, []byte(s.Addr)), []byte(s.ID)), flags)
	b = binary.AppendVarint(binary.AppendUvarint(binary.AppendVarint(b, s.Offset), uint64(s.DB)), s.Left)
	if flags&sourceUnusable != 0 {
		b = binary.AppendVarint(b, s.Unusable)
	}
	if flags&sourceNotes != 0 {
		b = x.notes.append(b)
	}
	return b
}

func (in *snapshotReader) source() (s Source, x importState) {
	s.Addr = string(in.bytes()) // a statement of its own: the next read reuses the buffer
	s.ID = string(in.bytes())
	flags := in.byte()
	s.Typed, s.Partial, x.suspending = flags&sourceTyped != 0, flags&sourcePartial != 0, flags&sourceSuspended != 0
	s.Offset, s.DB, s.Left = in.varint(), int(in.uvarint()), in.varint()
	if flags >= sourceFlagsEnd && in.err == nil {
		in.fail(newer("a snapshot has a source of a kind that this streamd does not know"))
	}
	if flags&sourceUnusable != 0 {
		s.Unusable = in.varint()
	}
	if flags&sourceNotes != 0 {
		x.notes = in.importNotes()
	}
	return s, x
}

package coldread

import (
	"errors"
	"fmt"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Failure ends an attempt that needs a part which cannot be read.
type Failure struct {
	bundles.Part
	Err error

	directory *stream.Directory // nil if the failed part is the directory
	key       machine.KeyRef    // the stream that the part most likely belongs to
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

func (r *Reader) failure(part bundles.Part, d *stream.Directory, err error) *Failure {
	f := &Failure{Part: part, Err: err, directory: d}
	if r.machine != nil {
		f.key = r.machine.LastKey()
	}
	return f
}

// Reply returns the answer to a command whose attempt has failed with err, and was undone. key is
// the command's key, if it has only one.
func Reply(err error, m *machine.Machine, db int, key []byte) resp.Error {
	var f *Failure
	var damage *bundles.DamageError
	if !errors.As(err, &f) || !errors.As(err, &damage) {
		return resp.Error("ERR entries on disk cannot be read now, try again: " + err.Error()).Safe()
	}
	entries := f.entriesOf(m.StreamAt(db, key))
	if entries == "" {
		entries = f.entriesOf(f.key.Stream())
	}
	for _, o := range m.BundledStreams() {
		if entries != "" {
			break
		}
		entries = f.entriesOf(o)
	}
	return resp.Error(fmt.Sprintf("DAMAGED entries%s cannot be read from %s", entries, damage.File)).Safe()
}

// entriesOf describes the entries of o that lie in the failed part, "" if there are none. o may be
// nil.
func (f *Failure) entriesOf(o *machine.Object) string {
	if o == nil {
		return ""
	}
	from := stream.MinID
	if f.directory != nil {
		from, _ = f.directory.Range(f.Block)
	}
	for b := range o.Stream.AllBundles() {
		if b.Name != f.Name {
			continue
		}
		const form = " %v to %v of '%s'"
		if f.directory == nil {
			return fmt.Sprintf(form, b.First, b.Last, o.Key())
		}
		for block := range b.Blocks(f.directory, from) {
			if block.N == f.Block {
				return fmt.Sprintf(form, block.First, block.Last, o.Key())
			}
		}
	}
	return ""
}

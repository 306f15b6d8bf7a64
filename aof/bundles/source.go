package bundles

import (
	"context"

	"github.com/streamd/streamd/stream"
)

// Source returns a stream.Source for code that no client waits for. It blocks on the disk, and
// panics if it cannot read a part: see Catch.
func (s *Store) Source() stream.Source { return source{s} }

type source struct{ store *Store }

// readFailure is the panic value of a source.
type readFailure struct{ error }

func (f readFailure) Unwrap() error { return f.error }

// Fail ends the work of Catch with an error. It is for a Source that is built on another one.
func Fail(err error) { panic(readFailure{err}) }

func orFail[T any](part *T, err error) *T {
	if err != nil {
		panic(readFailure{err})
	}
	return part
}

// Directory implements stream.Source.
func (s source) Directory(name Name) *stream.Directory {
	return orFail(s.store.Directory(context.Background(), name))
}

// Block implements stream.Source.
func (s source) Block(d *stream.Directory, n int) *stream.Block {
	return orFail(s.store.Block(context.Background(), d.Name(), n))
}

// Keep implements stream.Source.
func (s source) Keep(b *stream.Bundle) { s.store.Keep(b) }

// ForImage implements stream.Source.
func (s source) ForImage(*stream.Stream) stream.Source { return s }

// Catch runs work and returns its error. If a Source aborts work, or work panics with a
// *DamageError, Catch returns that error instead. The state that work was changing is then
// unusable.
func Catch(work func() error) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case readFailure:
			err = cause.error
		case *DamageError:
			err = cause
		default:
			panic(cause)
		}
	}()
	return work()
}

package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
	"time"
)

// ErrExists is wrapped by the error of a write whose name is taken.
var ErrExists = errors.New("it exists already")

// Store is a directory, or a prefix in a bucket. Its methods may be called at the same time.
type Store interface {
	// Put writes a new object durably. After an error other than ErrExists the object may exist.
	Put(ctx context.Context, name string, data []byte) error
	// Create is Put for an object of any size. The Writer ends with ctx.
	Create(ctx context.Context, name string) (Writer, error)
	// Open reads an object from an offset. The error wraps fs.ErrNotExist only if the store has
	// answered that there is no such object.
	Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error)
	// List yields the objects whose names begin with prefix, at any depth. The objects of one
	// folder come sorted by name. An error ends the list.
	List(ctx context.Context, prefix string) iter.Seq2[Info, error]
	// ListAfter is List for the names that sort after a text. The text must not be the name of a
	// folder, because SeaweedFS would skip that folder.
	ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Info, error]
	// Delete removes an object if it exists.
	Delete(ctx context.Context, name string) error
	// Tidy removes the remains of the writes that were abandoned before a time.
	Tidy(ctx context.Context, before time.Time) error
	// Close closes idle connections.
	Close()
	// String returns the path or the URL.
	String() string
}

// Writer writes one object. It belongs to one goroutine, and its first error is final.
type Writer interface {
	io.Writer
	// Commit makes the object visible and durable. Its errors are those of Put.
	Commit() error
	// Abort discards the object. After Commit it does nothing.
	Abort()
}

// Info describes an object.
type Info struct {
	Name     string
	Bytes    int64
	Modified time.Time // by the clock of the store; zero if it has none
}

// Path returns the name of an object for display.
func Path(s Store, name string) string { return strings.TrimSuffix(s.String(), "/") + "/" + name }

// innermost returns the store inside all wrappers that have a method Unwrap.
func innermost(s Store) Store {
	if wrapper, ok := s.(interface{ Unwrap() Store }); ok {
		return innermost(wrapper.Unwrap())
	}
	return s
}

// missingError is the path of an object that does not exist.
type missingError string

func (e missingError) Error() string { return string(e) + " is missing" }
func (missingError) Unwrap() error   { return fs.ErrNotExist }

// Stat describes one object. It uses a listing, because S3 gives no reason when it refuses a HEAD
// request.
func Stat(ctx context.Context, s Store, name string) (Info, error) {
	for info, err := range s.List(ctx, name) {
		if err != nil || info.Name == name {
			return info, err
		}
	}
	return Info{}, missingError(Path(s, name))
}

// Get returns an object of at most maxBytes.
func Get(ctx context.Context, s Store, name string, maxBytes int64) ([]byte, error) {
	r, err := s.Open(ctx, name, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err == nil && int64(len(data)) > maxBytes {
		return nil, fmt.Errorf("%s has more than %d bytes", Path(s, name), maxBytes)
	}
	return data, err
}

// Write makes an object of the output of fill.
func Write(ctx context.Context, s Store, name string, fill func(io.Writer) error) error {
	w, err := s.Create(ctx, name)
	if err != nil {
		return err
	}
	defer w.Abort()
	if err := fill(w); err != nil {
		return err
	}
	return w.Commit()
}

const tempSuffix = ".tmp"

var errEnded = errors.New("the object was committed or aborted")

// checkName returns an error for a name that could lead out of the target. Names that were read
// from a target are not trusted.
func checkName(name string) error {
	if !fs.ValidPath(name) || name == "." || strings.HasSuffix(name, tempSuffix) {
		return fmt.Errorf("%q is not the name of an object", name)
	}
	return nil
}

package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup/objects"
)

const (
	historyVersion = 2
	recordPrefix   = "streamd-history %d %08x\n" // the version, and the checksum of the JSON
	maxRecordBytes = 1 << 20
)

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	errChecksum = errors.New("it fails its checksum")
)

// ObjectError names an object of a history that is missing or damaged. A target that cannot be
// reached gives other errors.
type ObjectError struct {
	Name string
	Err  error
}

func (e *ObjectError) Error() string {
	if errors.Is(e.Err, fs.ErrNotExist) {
		return e.Name + " is missing"
	}
	return fmt.Sprintf("%s is damaged: %v", e.Name, e.Err)
}

func (e *ObjectError) Unwrap() error { return e.Err }

// record is a small description that is stored as JSON.
type record interface {
	Owner | Head | Base | split | changesTrailer | envelope | configRecord
}

// versioned is a record that sometimes needs a version above 1, so that release 0.4.0 refuses it.
type versioned interface{ version() int }

func encodeRecord[R record](r *R) []byte {
	text, _ := json.Marshal(r) // cannot fail: records contain only numbers and strings
	text = append(text, '\n')
	version := 1
	if v, ok := any(r).(versioned); ok {
		version = v.version()
	}
	return append(fmt.Appendf(nil, recordPrefix, version, crc32.Checksum(text, castagnoli)), text...)
}

func decodeRecord[R record](b []byte, r *R) error {
	var version int
	var sum uint32
	first, text, _ := bytes.Cut(b, []byte("\n"))
	_, err := fmt.Sscanf(string(first)+"\n", recordPrefix, &version, &sum)
	switch {
	case err != nil || version < 1 || sum != crc32.Checksum(text, castagnoli):
		return errChecksum
	case version > historyVersion:
		return fmt.Errorf("%w (format %d, this one knows %d)", aof.ErrVersion, version, historyVersion)
	}
	return json.Unmarshal(text, r)
}

// damaged returns the error for an object that could be read but not understood.
func damaged(name string, err error) error {
	switch {
	case err == nil, LacksIdentity(err):
		return err
	case errors.Is(err, aof.ErrVersion):
		return fmt.Errorf("%s: %w", name, err)
	}
	return &ObjectError{name, err}
}

func openObject(ctx context.Context, s objects.Store, name string) (io.ReadCloser, error) {
	r, err := s.Open(ctx, name, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &ObjectError{name, err}
	}
	return r, err
}

func fetchObject(ctx context.Context, s objects.Store, name string, maxBytes int64) ([]byte, error) {
	r, err := openObject(ctx, s, name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	return io.ReadAll(io.LimitReader(r, maxBytes))
}

func readRecord[R record](ctx context.Context, s objects.Store, name string, r *R) error {
	b, err := fetchObject(ctx, s, name, maxRecordBytes)
	if err != nil {
		return err
	}
	return damaged(name, decodeRecord(b, r))
}

// putOnce stores an object whose name decides its contents, unless it is there already.
func putOnce(ctx context.Context, s objects.Store, name string, data []byte) error {
	if err := s.Put(ctx, name, data); !errors.Is(err, objects.ErrExists) {
		return err
	}
	return nil
}

// deleteAll deletes objects in their order, and stops at the first failure.
func deleteAll(ctx context.Context, s objects.Store, names ...string) error {
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.Delete(ctx, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

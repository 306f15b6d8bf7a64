package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"
)

// atQuery follows s3://bucket/prefix to name an earlier time.
const atQuery = "?at="

var (
	errPast = errors.New("a target with " + atQuery + " can only be read")
	errAt   = errors.New(atQuery + " takes a time such as 2027-03-01T14:02:00Z")
)

// pastBucket is a read-only Store with the objects that a versioned bucket had at a time.
type pastBucket struct {
	bucket *bucket
	at     time.Time

	mu       sync.Mutex // guards listing the versions, which do not change afterwards
	listed   bool
	versions []version // by name
}

type version struct {
	Info
	id      string
	deleted bool
}

func openPast(target, at string, o Options) (Store, error) {
	t, err := time.Parse(time.RFC3339, at)
	if err != nil {
		return nil, errAt
	}
	b, err := openBucket(target, o)
	if err != nil {
		return nil, err
	}
	if b.unordered() {
		return nil, fmt.Errorf("%s is a directory bucket, which keeps no versions: leave out %s", b.name, atQuery)
	}
	return &pastBucket{bucket: b, at: t}, nil
}

// ListVersions makes a store with ?at= list its versions now, and not at its first use. progress
// gets the number of versions since its last call. Other stores do nothing.
func ListVersions(ctx context.Context, s Store, progress func(versions int64)) error {
	if p, ok := innermost(s).(*pastBucket); ok {
		return p.listOnce(ctx, progress)
	}
	return nil
}

func (p *pastBucket) listOnce(ctx context.Context, progress func(versions int64)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listed {
		return nil
	}
	versions, err := p.bucket.versionsAt(ctx, p.at, progress)
	if err != nil {
		return fmt.Errorf("list %s: %w", p, p.bucket.explain(err, "s3:ListBucketVersions"))
	}
	p.versions = versions
	p.listed = true
	return nil
}

// from returns the objects from a name on.
func (p *pastBucket) from(ctx context.Context, name string) ([]version, error) {
	if err := p.listOnce(ctx, func(int64) {}); err != nil {
		return nil, err
	}
	at, _ := slices.BinarySearchFunc(p.versions, name, func(v version, name string) int { return strings.Compare(v.Name, name) })
	return p.versions[at:], nil
}

func (p *pastBucket) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	rest, err := p.from(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(rest) == 0 || rest[0].Name != name {
		return nil, missingError(Path(p, name))
	}
	return p.bucket.openVersion(ctx, name, rest[0].id, offset)
}

func (p *pastBucket) List(ctx context.Context, prefix string) iter.Seq2[Info, error] {
	return p.ListAfter(ctx, prefix, "")
}

func (p *pastBucket) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		rest, err := p.from(ctx, max(prefix, after+"\x00"))
		if err != nil {
			yield(Info{}, err)
		}
		for _, v := range rest {
			if !strings.HasPrefix(v.Name, prefix) || !yield(v.Info, nil) {
				return
			}
		}
	}
}

func (*pastBucket) Put(context.Context, string, []byte) error      { return errPast }
func (*pastBucket) Create(context.Context, string) (Writer, error) { return nil, errPast }
func (*pastBucket) Delete(context.Context, string) error           { return errPast }
func (*pastBucket) Tidy(context.Context, time.Time) error          { return errPast }
func (p *pastBucket) Close()                                       { p.bucket.Close() }

func (p *pastBucket) String() string {
	return p.bucket.String() + atQuery + p.at.Format(time.RFC3339Nano)
}

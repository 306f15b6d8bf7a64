package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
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
	return &pastBucket{bucket: b, at: t}, nil
}

// from returns the objects from a name on.
func (p *pastBucket) from(ctx context.Context, name string) ([]version, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.listed {
		if err := p.bucket.retry(ctx, func() error { return p.listVersions(ctx) }); err != nil {
			return nil, fmt.Errorf("list %s: %w", p, p.bucket.explain(err, "s3:ListBucketVersions"))
		}
		p.listed = true
	}
	at, _ := slices.BinarySearchFunc(p.versions, name, func(v version, name string) int { return strings.Compare(v.Name, name) })
	return p.versions[at:], nil
}

func (p *pastBucket) listVersions(ctx context.Context) error {
	b, newest := p.bucket, map[string]version{}
	options := minio.ListObjectsOptions{Prefix: b.prefix, Recursive: true, WithVersions: true}
	for o := range b.client.ListObjectsIter(ctx, b.name, options) {
		if o.Err != nil {
			return o.Err
		}
		// Of two versions with the same time, the newer one comes first.
		name := strings.TrimPrefix(o.Key, b.prefix)
		if !o.LastModified.After(p.at) && o.LastModified.After(newest[name].Modified) && !strings.HasSuffix(o.Key, "/") {
			newest[name] = version{Info{name, o.Size, o.LastModified}, o.VersionID, o.IsDeleteMarker}
		}
	}
	maps.DeleteFunc(newest, func(_ string, v version) bool { return v.deleted })
	p.versions = slices.SortedFunc(maps.Values(newest), func(a, b version) int { return strings.Compare(a.Name, b.Name) })
	return ctx.Err() // the library ends a cancelled list as if it were complete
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

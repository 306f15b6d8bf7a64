package objects

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// versionScan picks the versions of one moment from a listing. Its memory grows only with the
// objects that existed at that moment.
type versionScan struct {
	at    time.Time
	found []version

	// Some servers put the delete markers of a page after its versions. So the newest version of a
	// name stays in recent, and then in older, until two pages have passed without that name.
	recent, older map[string]version
	rows          int

	lastKey string // the highest key so far; the next page may have more of its versions
	doneKey string // the key before lastKey, after which a broken listing resumes
}

// versionsAt returns the objects that the bucket had at a time, sorted by name.
func (b *bucket) versionsAt(ctx context.Context, at time.Time, progress func(versions int64)) ([]version, error) {
	scan := versionScan{at: at, recent: map[string]version{}}
	for complete := false; !complete; {
		err := b.retry(ctx, func() error {
			o := minio.ListObjectsOptions{Prefix: b.prefix, Recursive: true, WithVersions: true, MaxKeys: pageNames}
			o.StartAfter = scan.doneKey
			for object := range b.client.ListObjectsIter(ctx, b.name, o) {
				if object.Err != nil && scan.doneKey == o.StartAfter {
					return object.Err
				} else if object.Err != nil {
					return nil // each page has its own time for retries
				}
				scan.add(object.Key, version{b.infoOf(&object), object.VersionID, object.IsDeleteMarker})
				progress(1)
			}
			complete = true
			return ctx.Err() // the library ends a cancelled list as if it were complete
		})
		if err != nil {
			return nil, err
		}
	}
	return scan.finish(), nil
}

func (s *versionScan) add(key string, v version) {
	if key != s.lastKey {
		s.doneKey = max(s.doneKey, min(key, s.lastKey))
		s.lastKey = max(key, s.lastKey)
	}
	if isFolder(key) {
		return
	}
	newest, known := s.recent[v.Name]
	if !known {
		newest = s.older[v.Name]
		delete(s.older, v.Name)
	}
	// Of two versions with the same time, the newer one comes first.
	if !v.Modified.After(s.at) && v.Modified.After(newest.Modified) {
		newest = v
	}
	s.recent[v.Name] = newest
	s.rows++
	if s.rows%(2*pageNames) == 0 {
		s.rotate()
	}
}

func (s *versionScan) rotate() {
	for _, v := range s.older {
		if v.Name != "" && !v.deleted {
			s.found = append(s.found, v)
		}
	}
	s.older = s.recent
	s.recent = map[string]version{}
}

func (s *versionScan) finish() []version {
	s.rotate()
	s.rotate()
	slices.SortFunc(s.found, func(a, b version) int { return strings.Compare(a.Name, b.Name) })
	return s.found
}

// deletedWithin bounds the requests of Deleted, whose result is only a hint.
const deletedWithin = 5 * time.Second

// Deleted reports whether a versioned bucket has a delete marker for a name, and returns the time
// of the newest. Without the permission to list versions, it sees only a marker that hides the
// object now, and the time is zero. It reports false for other stores, and after an error.
func Deleted(ctx context.Context, s Store, name string) (at time.Time, deleted bool) {
	b, ok := innermost(s).(*bucket)
	if !ok || b.unordered() {
		return at, false
	}
	ctx, cancel := context.WithTimeout(ctx, deletedWithin)
	defer cancel()
	key := b.prefix + name
	err := b.retry(ctx, func() error {
		o := minio.ListObjectsOptions{Prefix: key, Recursive: true, WithVersions: true}
		for object := range b.client.ListObjectsIter(ctx, b.name, o) {
			if object.Err != nil {
				return object.Err
			}
			if object.Key == key && object.IsDeleteMarker && object.LastModified.After(at) {
				at = object.LastModified
			}
		}
		return nil
	})
	if errorResponse(err).StatusCode != 0 {
		info, _ := b.client.StatObject(ctx, b.name, key, minio.StatObjectOptions{}) // a marker comes with an error
		return time.Time{}, info.IsDeleteMarker
	}
	return at, !at.IsZero()
}

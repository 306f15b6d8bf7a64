package objects

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// A directory bucket of Amazon S3 lists only whole folders, from their beginning and in no order.
// So each listing reads a folder into memory and sorts it.

// unordered reports whether the bucket is a directory bucket, or an access point of one. Amazon
// reserves these suffixes for them.
func (b *bucket) unordered() bool {
	return strings.HasSuffix(b.name, "--x-s3") || strings.HasSuffix(b.name, "--xa-s3")
}

// CheckNew returns an error if a store is unfit to become a target.
func CheckNew(s Store) error {
	if b, ok := innermost(s).(*bucket); ok && b.unordered() {
		return fmt.Errorf("%s is a directory bucket, which lists its objects out of order and keeps no versions: "+
			"give a general purpose bucket as the target", b.name)
	}
	return nil
}

// listUnordered is ListAfter for a directory bucket.
func (b *bucket) listUnordered(ctx context.Context, prefix, after string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) { b.walk(ctx, prefix, after, yield) }
}

// walk yields the objects below the folder of prefix in order, and reports whether to go on.
func (b *bucket) walk(ctx context.Context, prefix, after string, yield func(Info, error) bool) bool {
	entries, err := b.readFolder(ctx, prefix)
	if err != nil {
		yield(Info{}, fmt.Errorf("list %s: %w", b, b.explain(err, "s3express:CreateSession")))
		return false
	}
	for _, entry := range entries {
		more := true
		if isFolder(entry.Name) && (entry.Name > after || strings.HasPrefix(after, entry.Name)) {
			more = b.walk(ctx, entry.Name, after, yield)
		} else if entry.Name > after {
			more = yield(entry, nil)
		}
		if !more {
			return false
		}
	}
	return true
}

// readFolder returns the objects and folders of one level that begin with prefix, sorted by name.
func (b *bucket) readFolder(ctx context.Context, prefix string) ([]Info, error) {
	folder := prefix[:strings.LastIndexByte(prefix, '/')+1]
	var entries []Info
	for page := (minio.ListBucketV2Result{IsTruncated: true}); page.IsTruncated; {
		token := page.NextContinuationToken
		err := b.retry(ctx, func() (err error) {
			page, err = b.readPage(ctx, folder, token)
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, inner := range page.CommonPrefixes {
			page.Contents = append(page.Contents, minio.ObjectInfo{Key: inner.Prefix})
		}
		for i := range page.Contents {
			if info := b.infoOf(&page.Contents[i]); info.Name != folder && strings.HasPrefix(info.Name, prefix) {
				entries = append(entries, info)
			}
		}
	}
	slices.SortFunc(entries, func(a, b Info) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(entries, func(a, b Info) bool { return a.Name == b.Name }), nil
}

// readPage needs a goroutine, because the library's only call that takes a token takes no context.
// An abandoned request ends at silenceLimit.
func (b *bucket) readPage(ctx context.Context, folder, token string) (minio.ListBucketV2Result, error) {
	var page minio.ListBucketV2Result
	if err := ctx.Err(); err != nil {
		return page, err
	}
	done := make(chan error, 1)
	go func() {
		var err error
		page, err = b.client.ListObjectsV2(b.name, b.prefix+folder, "", token, "/", pageNames)
		done <- err
	}()
	select {
	case err := <-done:
		return page, err
	case <-ctx.Done():
		return minio.ListBucketV2Result{}, ctx.Err()
	}
}

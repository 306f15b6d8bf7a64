package objects

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
)

const (
	amazonEndpoint = "https://s3.amazonaws.com"
	// pageNames is the maximum number of names that S3 lists in one response.
	pageNames = 1000
)

// bucket is a Store under a prefix of S3-compatible storage.
type bucket struct {
	name, prefix string
	options      Options // with the endpoint and region that are used
	client       *minio.Core
	keys         *keySource
	transport    *transport
	sse          encrypt.ServerSide // nil: the bucket decides
	retryFor     time.Duration

	unconditional atomic.Bool // the server refuses If-None-Match
}

func openBucket(target string, o Options) (_ *bucket, err error) {
	b := &bucket{retryFor: retryFor}
	if b.name, b.prefix, err = parseBucket(target); err != nil {
		return nil, err
	}
	o.Prefix = cmp.Or(o.Prefix, "backup-")
	o.Endpoint = cmp.Or(o.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	p, err := readProfile(o.CredentialsFile)
	if err != nil && o.Endpoint == "" { // the file may name another storage than Amazon's
		return nil, err
	}
	o.Region = cmp.Or(o.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), p["region"])
	endpoint, err := parseEndpoint(cmp.Or(o.Endpoint, p["endpoint_url"], amazonEndpoint))
	if err != nil {
		return nil, err
	}
	if b.transport, err = newTransport(cmp.Or(os.Getenv("AWS_CA_BUNDLE"), p["ca_bundle"])); err != nil {
		return nil, err
	}
	if b.sse, err = parseSSE(o.SSE); err != nil {
		return nil, fmt.Errorf("%ssse: %w", o.Prefix, err)
	}
	lookup := minio.BucketLookupAuto
	if o.HostStyle || p["addressing_style"] == "virtual" {
		// The consoles of providers show the endpoint with the bucket in it.
		lookup, endpoint.Host = minio.BucketLookupDNS, strings.TrimPrefix(endpoint.Host, b.name+".")
	}
	o.Endpoint = endpoint.String()
	b.options, b.keys = o, &keySource{options: o}
	b.client, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: credentials.New(b.keys), Secure: endpoint.Scheme == "https", Region: o.Region,
		BucketLookup: lookup, Transport: b.transport, MaxRetries: 1, // see retry
	})
	if err != nil {
		return nil, fmt.Errorf("the endpoint %s: %w", o.Endpoint, err)
	}
	b.client.SetS3EnableDualstack(false) // private endpoints of a VPC have only the plain names
	return b, nil
}

func (b *bucket) String() string { return strings.TrimSuffix("s3://"+b.name+"/"+b.prefix, "/") }
func (b *bucket) Close()         { b.transport.CloseIdleConnections() }

func (b *bucket) List(ctx context.Context, prefix string) iter.Seq2[Info, error] {
	return b.ListAfter(ctx, prefix, "")
}

func (b *bucket) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Info, error] {
	if b.unordered() {
		return b.listUnordered(ctx, prefix, after)
	}
	return func(yield func(Info, error) bool) {
		o := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, FetchOwner: new(bool)}
		if after != "" {
			o.StartAfter = b.prefix + after
		}
		for ended := false; !ended; {
			if err := b.retry(ctx, func() error {
				from := o.StartAfter
				for object := range b.client.ListObjectsIter(ctx, b.name, o) {
					if object.Err != nil && o.StartAfter == from {
						return object.Err
					} else if object.Err != nil {
						return nil // each page has its own time for retries
					}
					o.StartAfter = object.Key
					ended = !isFolder(object.Key) && !yield(b.infoOf(&object), nil)
					if ended {
						return nil
					}
				}
				ended = true
				return ctx.Err() // the library ends a cancelled list as if it were complete
			}); err != nil {
				yield(Info{}, fmt.Errorf("list %s: %w", b, b.explain(err, "s3:ListBucket")))
				return
			}
		}
	}
}

func (b *bucket) infoOf(object *minio.ObjectInfo) Info {
	return Info{strings.TrimPrefix(object.Key, b.prefix), object.Size, object.LastModified}
}

// isFolder reports whether a key names a folder. Web consoles make an empty object for each.
func isFolder(key string) bool { return strings.HasSuffix(key, "/") }

func (b *bucket) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	err := b.retry(ctx, func() error {
		return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	})
	if err == nil || errorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return fmt.Errorf("delete %s: %w", Path(b, name), b.explain(err, "s3:DeleteObject"))
}

// Tidy aborts multipart uploads. S3 keeps and bills their parts for ever, and does not list them
// with the objects.
func (b *bucket) Tidy(ctx context.Context, before time.Time) error {
	for page := (minio.ListMultipartUploadsResult{IsTruncated: true}); page.IsTruncated; {
		key, id := page.NextKeyMarker, page.NextUploadIDMarker
		err := b.retry(ctx, func() (err error) {
			page, err = b.client.ListMultipartUploads(ctx, b.name, b.prefix, key, id, "", pageNames)
			return err
		})
		for _, upload := range page.Uploads {
			if err == nil && upload.Initiated.Before(before) {
				err = b.abortIfIdle(ctx, upload, before)
			}
			if errorResponse(err).Code == minio.NoSuchUpload {
				err = nil
			}
		}
		if notImplemented(errorResponse(err)) {
			return nil
		} else if err != nil {
			return fmt.Errorf("remove abandoned uploads from %s: %w", b, b.explain(err,
				"s3:ListBucketMultipartUploads, s3:ListMultipartUploadParts and s3:AbortMultipartUpload"))
		}
		if page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			break
		}
	}
	return nil
}

// abortIfIdle aborts an upload whose newest part is old. It judges by that part, because some
// servers do not report when an upload began.
func (b *bucket) abortIfIdle(ctx context.Context, upload minio.ObjectMultipartInfo, before time.Time) error {
	last := upload.Initiated
	for from, more := 0, true; more; {
		var page minio.ListObjectPartsResult
		if err := b.retry(ctx, func() (err error) {
			page, err = b.client.ListObjectParts(ctx, b.name, upload.Key, upload.UploadID, from, pageNames)
			return err
		}); err != nil {
			return err
		}
		for _, part := range page.ObjectParts {
			if part.LastModified.After(last) {
				last = part.LastModified
			}
		}
		from, more = page.NextPartNumberMarker, page.IsTruncated && page.NextPartNumberMarker > from
	}
	if last.IsZero() || !last.Before(before) {
		return nil
	}
	return b.abort(ctx, upload.Key, upload.UploadID)
}

func (b *bucket) abort(ctx context.Context, key, uploadID string) error {
	return b.retry(ctx, func() error { return b.client.AbortMultipartUpload(ctx, b.name, key, uploadID) })
}

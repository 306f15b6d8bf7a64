package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7"
)

// download reads an object. After a broken connection it asks for the rest.
type download struct {
	ctx     context.Context
	bucket  *bucket
	name    string
	version string // "": the current one
	offset  int64
	etag    string
	body    io.ReadCloser // nil between two requests
	err     error
}

func (b *bucket) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	return b.openVersion(ctx, name, "", offset)
}

func (b *bucket) openVersion(ctx context.Context, name, version string, offset int64) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	d := &download{ctx: ctx, bucket: b, name: name, version: version, offset: offset}
	if err := b.retry(ctx, d.request); err != nil {
		return nil, d.failure(err)
	}
	return d, nil
}

func (d *download) failure(err error) error {
	if errorResponse(err).Code == minio.NoSuchKey {
		return missingError(Path(d.bucket, d.name))
	}
	permission := "s3:GetObject"
	if d.version != "" {
		permission = "s3:GetObjectVersion"
	}
	return fmt.Errorf("read %s: %w", Path(d.bucket, d.name), d.bucket.explain(err, permission))
}

func (d *download) request() error {
	o := minio.GetObjectOptions{VersionID: d.version}
	if d.offset > 0 {
		o.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	}
	body, info, header, err := d.bucket.client.GetObject(d.ctx, d.bucket.name, d.bucket.prefix+d.name, o)
	switch {
	case errorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable:
		d.body = http.NoBody
		return nil
	case err != nil:
		return err
	case d.etag != "" && d.etag != info.ETag:
		err = finalError("it was replaced while it was read")
	case d.offset > 0 && header.Get("Content-Range") == "": // the server ignores ranges
		_, err = io.CopyN(io.Discard, body, min(d.offset, info.Size))
	}
	if err != nil {
		_ = body.Close() // it was only read
		return err
	}
	d.body, d.etag = body, info.ETag
	return nil
}

func (d *download) Read(p []byte) (n int, _ error) {
	if d.err != nil {
		return 0, d.err
	}
	if err := d.bucket.retry(d.ctx, func() (err error) {
		if d.body == nil {
			if err := d.request(); err != nil {
				return err
			}
		}
		n, err = d.body.Read(p)
		d.offset += int64(n)
		if err != nil {
			d.hangUp()
		}
		if errors.Is(err, io.EOF) {
			d.err = io.EOF
		} else if n == 0 {
			return err
		}
		return nil
	}); err != nil {
		d.err = d.failure(err)
	}
	return n, d.err
}

func (d *download) hangUp() {
	if d.body != nil {
		_ = d.body.Close() // it was only read
		d.body = nil
	}
}

func (d *download) Close() error {
	d.hangUp()
	d.err = fs.ErrClosed
	return nil
}

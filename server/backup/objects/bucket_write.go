package objects

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// S3 takes 10,000 parts of at least 5 MiB. Cloudflare R2 requires parts of equal size, so they
	// grow only after equalParts parts.
	maxParts, equalParts = 10_000, 5_000
	firstPartBytes       = 8 << 20

	// writerHeader carries a random token for each write. If only the response to a request was
	// lost, the retry finds its own token in the object.
	writerHeader = "X-Amz-Meta-Streamd-Writer"
	abortWithin  = 3 * time.Second
)

// partBytes returns the size of the part with n parts before it. All parts together can take 523
// GiB.
func partBytes(n int) int {
	if n < equalParts {
		return firstPartBytes
	}
	return firstPartBytes << (1 + (n-equalParts)/1000)
}

// upload writes an object in one request, or in parts if it is larger than one.
type upload struct {
	ctx       context.Context
	bucket    *bucket
	name, key string
	word      string // token of this write; see writerHeader
	waiting   []byte // the next part
	id        string // id of the multipart upload, while it is open
	parts     []minio.CompletePart
	err       error
}

func (b *bucket) newUpload(ctx context.Context, name string) *upload {
	return &upload{
		ctx: ctx, bucket: b, name: name, key: b.prefix + name, word: rand.Text(),
		err: cmp.Or(ctx.Err(), checkName(name)),
	}
}

func (b *bucket) Create(ctx context.Context, name string) (Writer, error) {
	u := b.newUpload(ctx, name)
	if u.err != nil {
		return nil, u.err
	}
	return u, nil
}

func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	return Resend(func() error {
		u := b.newUpload(ctx, name)
		if len(data) <= firstPartBytes {
			u.waiting = data
		} else {
			_, _ = u.Write(data) // Commit returns the error
		}
		return u.Commit()
	})
}

func (u *upload) failure(err error) error {
	if err == nil {
		return nil
	}
	advice := ""
	o := u.bucket.options
	if a := errorResponse(err); a.Code == minio.AccessDenied && o.SSE == "" && !refusesKMS(a) {
		advice = "; if the bucket demands server-side encryption, set " + o.Prefix + "sse"
	}
	err = u.bucket.explain(err, "s3:PutObject, s3:GetObject and s3:ListBucket")
	return fmt.Errorf("write %s: %w%s", Path(u.bucket, u.name), err, advice)
}

func (u *upload) Write(p []byte) (n int, _ error) {
	for u.err = cmp.Or(u.err, u.ctx.Err()); u.err == nil && n < len(p); {
		size := partBytes(len(u.parts))
		if len(u.waiting) == size {
			u.err = u.failure(u.sendPart())
			continue
		}
		take := min(len(p)-n, size-len(u.waiting))
		if need := len(u.waiting) + take; need > cap(u.waiting) {
			u.waiting = append(make([]byte, 0, min(4*need, size)), u.waiting...)
		}
		u.waiting, n = append(u.waiting, p[n:n+take]...), n+take
	}
	return n, u.err
}

func (u *upload) options() minio.PutObjectOptions {
	// Many servers lack the chunked signatures that DisableContentSha256 turns off.
	return minio.PutObjectOptions{
		UserMetadata: map[string]string{writerHeader: u.word}, ServerSideEncryption: u.bucket.sse,
		DisableContentSha256: true,
	}
}

func (u *upload) sendPart() error {
	b, number := u.bucket, len(u.parts)+1
	if number > maxParts {
		return finalError("it needs more than the 10,000 parts that S3 allows")
	}
	if u.id == "" {
		if err := b.retry(u.ctx, func() (err error) {
			u.id, err = b.client.NewMultipartUpload(u.ctx, b.name, u.key, u.options())
			return err
		}); err != nil {
			return err
		}
	}
	return u.send(func(body io.Reader, size int64, md5Sum, shaSum string) error {
		part, err := b.client.PutObjectPart(u.ctx, b.name, u.key, u.id, number, body, size,
			minio.PutObjectPartOptions{Md5Base64: md5Sum, Sha256Hex: shaSum, DisableContentSha256: true})
		if err == nil {
			u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: part.ETag})
			u.waiting = u.waiting[:0]
		}
		return err
	})
}

// send sends a request whose body is u.waiting, with retries. A bucket with Object Lock demands the
// MD5 sum.
func (u *upload) send(request func(body io.Reader, size int64, md5Sum, shaSum string) error) error {
	md5Sum, shaSum := md5.Sum(u.waiting), sha256.Sum256(u.waiting)
	return u.bucket.retry(u.ctx, func() error {
		body := &lentBytes{from: bytes.NewReader(u.waiting)}
		defer body.takeBack()
		return request(body, int64(len(u.waiting)),
			base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(shaSum[:]))
	})
}

// lentBytes is the body of a request. net/http may still read a body after the answer has come.
type lentBytes struct {
	mu   sync.Mutex // guards from
	from *bytes.Reader
}

func (l *lentBytes) Read(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.from.Read(p)
}

func (l *lentBytes) takeBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.from.Reset(nil)
}

func (u *upload) Commit() error {
	defer u.Abort()
	if u.err != nil {
		return u.err
	}
	return u.failure(u.commit())
}

func (u *upload) commit() error {
	if u.id != "" {
		if err := u.sendPart(); err != nil {
			return err
		}
	}
	if _, err := u.arrived(); err != nil { // some servers ignore If-None-Match
		return err
	}
	err := u.publish(!u.bucket.unconditional.Load())
	if notImplemented(errorResponse(err)) {
		if err = u.publish(false); err == nil {
			u.bucket.unconditional.Store(true)
		}
	}
	a := errorResponse(err)
	if a.StatusCode == http.StatusPreconditionFailed || a.StatusCode == http.StatusConflict || err == errDiscarded {
		if ours, failed := u.arrived(); ours || failed != nil {
			err = failed
		}
	}
	if err == nil {
		u.id = ""
	}
	return err
}

// arrived reports whether this upload has made the object. The error is ErrExists if another has.
// It asks with GET, since the answer to HEAD gives no reason for an error.
func (u *upload) arrived() (bool, error) {
	b, word := u.bucket, ""
	err := b.retry(u.ctx, func() error {
		body, _, header, err := b.client.GetObject(u.ctx, b.name, u.key, minio.GetObjectOptions{})
		if err == nil {
			word = header.Get(writerHeader)
			_ = body.Close() // nothing was read
		}
		return err
	})
	switch {
	case errorResponse(err).Code == minio.NoSuchKey:
		return false, nil
	case err == nil && word != u.word:
		return false, ErrExists
	}
	return err == nil, err
}

// publish sends the request that makes the object visible.
func (u *upload) publish(ifAbsent bool) error {
	b, o := u.bucket, u.options()
	if ifAbsent {
		o.SetMatchETagExcept("*")
	}
	if u.id != "" {
		o.UserMetadata, o.ServerSideEncryption = nil, nil // the first request had them
		return b.retry(u.ctx, func() error {
			_, err := b.client.CompleteMultipartUpload(u.ctx, b.name, u.key, u.id, u.parts, o)
			if code := errorResponse(err).Code; code == "ConditionalRequestConflict" || code == minio.NoSuchUpload {
				return errDiscarded // S3 does not let such an upload go on
			}
			return err
		})
	}
	return u.send(func(body io.Reader, size int64, md5Sum, shaSum string) error {
		_, err := b.client.PutObject(u.ctx, b.name, u.key, body, size, md5Sum, shaSum, o)
		return err
	})
}

func (u *upload) Abort() {
	if u.id != "" {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortWithin)
		defer cancel()
		_ = u.bucket.abort(ctx, u.key, u.id) // otherwise Tidy aborts it
	}
	u.id, u.waiting, u.err = "", nil, errEnded
}

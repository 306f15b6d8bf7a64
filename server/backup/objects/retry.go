package objects

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// retryFor is how long a request is repeated after its first failure.
	retryFor                 = 20 * time.Second
	firstPause, longestPause = 20 * time.Millisecond, 2 * time.Second
	// firstTries is the limit while the endpoint has never answered: its address is probably wrong.
	firstTries = 4
)

// finalError is an error that a retry would get again. Its text contains no secret.
type finalError string

func (e finalError) Error() string { return string(e) }

// errorResponse returns the server's error response in err, or the zero value.
func errorResponse(err error) minio.ErrorResponse {
	a, _ := errors.AsType[minio.ErrorResponse](err)
	return a
}

// retry repeats one request with backoff, which also handles throttling. The library's own retries
// cover neither broken downloads, nor conflicts, nor replaced credentials.
func (b *bucket) retry(ctx context.Context, request func() error) error {
	var giveUp time.Time
	for tries, pause, renewed := 1, firstPause, false; ; tries, pause = tries+1, min(2*pause, longestPause) {
		err := request()
		if err == nil {
			return nil
		}
		if tries == 1 {
			giveUp = time.Now().Add(b.retryFor)
		}
		switch a := errorResponse(err); {
		case ctx.Err() != nil:
			return ctx.Err()
		case !renewed && (refusesKeys(a) || refusesRegion(a)):
			// The file may have new keys, and the library has noted the region in the answer.
			renewed = true
			b.keys.forget()
			continue
		case !retryable(err), !time.Now().Before(giveUp), tries >= firstTries && !b.transport.answered.Load():
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause/2 + rand.N(pause/2)):
		}
	}
}

const errDiscarded finalError = "the storage has discarded its parts after a conflict"

// Resend repeats work that writes objects, if the storage has discarded the parts of one.
func Resend(write func() error) (err error) {
	for range firstTries {
		if err = write(); !errors.Is(err, errDiscarded) {
			break
		}
	}
	return err
}

func notImplemented(a minio.ErrorResponse) bool {
	return a.StatusCode == http.StatusNotImplemented || a.Code == minio.NotImplemented
}

func refusesKeys(a minio.ErrorResponse) bool {
	return a.StatusCode == http.StatusForbidden || a.StatusCode == http.StatusUnauthorized || refusesToken(a)
}

func refusesToken(a minio.ErrorResponse) bool {
	return a.Code == "ExpiredToken" || a.Code == "InvalidToken" || a.Code == "TokenRefreshRequired"
}

func refusesRegion(a minio.ErrorResponse) bool {
	return a.Code == minio.AuthorizationHeaderMalformed || a.Code == minio.InvalidRegion ||
		a.Code == "PermanentRedirect" || a.Code == "IllegalLocationConstraintException"
}

// retryable reports whether the same request may succeed later.
func retryable(err error) bool {
	a := errorResponse(err)
	switch a.Code {
	case "RequestTimeout", "SlowDown", "InternalError", // also within an answer 200
		"ConditionalRequestConflict", "OperationAborted", // another write to the name is under way
		"BadDigest", "XAmzContentSHA256Mismatch", "IncompleteBody": // damaged on its way
		return true
	}
	switch a.StatusCode {
	case 0:
		_, final := errors.AsType[finalError](err)
		_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return !final && !distrusted && !errors.Is(err, http.ErrSchemeMismatch)
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return false
	}
	return a.StatusCode >= http.StatusInternalServerError
}

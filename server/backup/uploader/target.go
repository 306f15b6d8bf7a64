package uploader

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/backup/objects"
)

// A Put that fails within quickFailure is repeated. Else a target that fails every few requests
// would never see a whole round. A bucket's store has tried for longer by itself.
const putTries, quickFailure = 3, time.Second

// target counts the bytes that are written to a store, and repeats Puts.
type target struct {
	objects.Store
	bytes *atomic.Int64
}

// Unwrap lets package objects find the bucket.
func (s target) Unwrap() objects.Store { return s.Store }

func (s target) Put(ctx context.Context, name string, data []byte) error {
	for try, began := 1, time.Now(); ; try++ {
		err := s.Store.Put(ctx, name, data)
		if err == nil {
			s.bytes.Add(int64(len(data)))
		}
		if err == nil || errors.Is(err, objects.ErrExists) || try == putTries || time.Since(began) > quickFailure {
			return err
		}
	}
}

func (s target) Create(ctx context.Context, name string) (objects.Writer, error) {
	w, err := s.Store.Create(ctx, name)
	if err != nil {
		return nil, err
	}
	return countingWriter{w, s.bytes}, nil
}

type countingWriter struct {
	objects.Writer
	bytes *atomic.Int64
}

func (w countingWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.bytes.Add(int64(n))
	return n, err
}

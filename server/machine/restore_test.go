package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/streamd/streamd/stream"
)

// threads is a stream.Runner that starts a goroutine for each task.
type threads struct{ open int }

func (x *threads) run(task func()) (wait func()) {
	x.open++
	done := make(chan struct{})
	go func() {
		task()
		close(done)
	}()
	return func() {
		<-done
		x.open--
	}
}

// A snapshot that is checked by several at once is refused for the same reason as by one, and leaves the machine as it was.
func TestConcurrentRestoreRefusesDamage(t *testing.T) {
	m := New(1)
	value := bytes.Repeat([]byte("v"), 200)
	for i := range 4000 {
		key := []byte{'a' + byte(i%2)}
		m.Apply(&Op{Logged: Logged{Kind: XAdd, Key: key, AtMS: int64(i) + 1, IDs: []stream.ID{{MS: uint64(i) + 1}}, Args: [][]byte{[]byte("f"), value}}}, nil)
	}
	good := snapshot(t, m)
	want := m.Digest()
	if n := m.Len(0); n != 2 || len(good) < 800_000 {
		t.Fatalf("%d keys, %d bytes", n, len(good))
	}
	disk := errors.New("disk on fire")
	compare := func(what string, open func() io.Reader) {
		t.Helper()
		one := New(1).Restore(open())
		var x threads
		all := m.RestoreWith(open(), x.run)
		if one == nil || all == nil || one.Error() != all.Error() || errors.Is(all, disk) != errors.Is(one, disk) {
			t.Fatalf("%s: got %v, want %v", what, all, one)
		}
		if x.open != 0 {
			t.Fatalf("%s: %d tasks are left", what, x.open)
		}
	}
	for i := 0; i < len(good); i += len(good) / 50 {
		damaged := bytes.Clone(good)
		damaged[i] ^= 1 << (i % 8)
		compare(fmt.Sprint("bit of byte ", i), func() io.Reader { return bytes.NewReader(damaged) })
		compare(fmt.Sprint("cut to ", i), func() io.Reader { return bytes.NewReader(good[:i]) })
		end := min(i+100_000, len(good))
		compare(fmt.Sprint("bit of byte ", i, " and cut behind"), func() io.Reader { return bytes.NewReader(damaged[:end]) })
		compare(fmt.Sprint("bit of byte ", i, " and not readable behind"), func() io.Reader {
			return io.MultiReader(bytes.NewReader(damaged[:end]), broken{disk})
		})
	}
	if m.Digest() != want {
		t.Error("a refused snapshot changed the machine")
	}
	restored := New(1)
	var x threads
	if err := restored.RestoreWith(bytes.NewReader(good), x.run); err != nil || restored.Digest() != want || x.open != 0 {
		t.Errorf("%v, %d tasks are left", err, x.open)
	}
}

type broken struct{ err error }

func (r broken) Read([]byte) (int, error) { return 0, r.err }

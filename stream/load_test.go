package stream

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
)

// goroutineRunner starts a goroutine for each task, and counts those not waited for.
type goroutineRunner struct{ open atomic.Int64 }

func (x *goroutineRunner) run(task func()) (wait func()) {
	x.open.Add(1)
	done := make(chan struct{})
	go func() {
		task()
		close(done)
	}()
	return func() {
		<-done
		x.open.Add(-1)
	}
}

// many returns a stream of more blocks than are read ahead, most of them worth a task, and nodes for several tasks.
func many(t testing.TB) *Stream {
	t.Helper()
	s := New()
	value := bytes.Repeat([]byte("v"), 150)
	for i := range 7_000 {
		if err := s.Append(ID{uint64(i/100 + 1), uint64(i)}, [][]byte{[]byte("field"), value}, tens); err != nil {
			t.Fatal(err)
		}
		if i%50 == 7 {
			s.Delete(s.LastID())
		}
	}
	return s
}

// offsets returns where the sections of an encoded stream begin.
func offsets(src []byte) (list []int) {
	for at := 0; at < len(src); {
		list = append(list, at)
		at += sectionHead + int(uint32(src[at])|uint32(src[at+1])<<8|uint32(src[at+2])<<16|uint32(src[at+3])<<24)
	}
	return list
}

func TestConcurrentChecksOfBlocks(t *testing.T) {
	whole := many(t).Encode(nil)
	var x goroutineRunner
	got, err := DecodeFrom(bytes.NewReader(whole), x.run)
	if err != nil {
		t.Fatal(err)
	}
	if err := got.Check(); err != nil || !bytes.Equal(got.Encode(nil), whole) {
		t.Errorf("the stream is another: %v", err)
	}
	if n := x.open.Load(); n != 0 {
		t.Errorf("%d tasks are left", n)
	}
}

// However many blocks are on their way, the error is that of one after the other, and no task outlives it.
func TestConcurrentChecksGiveTheSameErrors(t *testing.T) {
	whole := many(t).Encode(nil)
	at := offsets(whole)
	if len(at) < 2*blocksAhead {
		t.Fatalf("%d sections are too few", len(at))
	}
	disk := errors.New("disk on fire")
	refused := 0
	compare := func(name string, open func() io.Reader) {
		t.Helper()
		_, want := DecodeFrom(open(), nil)
		var x goroutineRunner
		s, got := DecodeFrom(open(), x.run)
		if (s == nil) != (want != nil) || fmt.Sprint(got) != fmt.Sprint(want) || errors.Is(got, ErrDamaged) != errors.Is(want, ErrDamaged) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		if want != nil {
			refused++
		}
		if n := x.open.Load(); n != 0 {
			t.Errorf("%s: %d tasks are left", name, n)
		}
	}
	damage := func(places ...int) []byte {
		b := bytes.Clone(whole)
		for _, i := range places {
			b[i] ^= 1
		}
		return b
	}
	for i, from := range at {
		in := from + sectionHead + 9
		compare("a bit", func() io.Reader { return bytes.NewReader(damage(in)) })
		forged := resum(damage(in)) // which no checksum shows
		compare("forged", func() io.Reader { return bytes.NewReader(forged) })
		if i+2 < len(at) {
			// The second damage, and the end of what can be read, are met while the first is being checked.
			forged := resum(damage(in, at[i+1]+sectionHead))
			compare("two blocks", func() io.Reader { return bytes.NewReader(forged) })
			for _, b := range [][]byte{damage(in), forged, whole} {
				compare("cut off behind", func() io.Reader { return bytes.NewReader(b[:at[i+2]-5]) })
				compare("not readable behind", func() io.Reader { return io.MultiReader(bytes.NewReader(b[:at[i+2]-5]), failing{disk}) })
			}
		}
	}
	if refused < 4*len(at) {
		t.Errorf("only %d were refused", refused)
	}
}

type failing struct{ err error }

func (r failing) Read([]byte) (int, error) { return 0, r.err }

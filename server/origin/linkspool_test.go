package origin

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// source gives a sequence of bytes in pieces of all sizes.
type source struct {
	at, size int64
	random   *rand.Rand
}

var errEnd = errors.New("end")

// pattern is what the sequence repeats. Its length is a prime, so that each piece differs from its
// neighbours.
var pattern = func() []byte {
	b := make([]byte, 65537)
	for i := range b {
		b[i] = byte(i ^ i>>8)
	}
	return b
}()

// fill writes the sequence from at on to b.
func fill(b []byte, at int64) {
	for len(b) > 0 {
		n := copy(b, pattern[at%int64(len(pattern)):])
		b, at = b[n:], at+int64(n)
	}
}

func (s *source) Read(b []byte) (int, error) {
	if s.at == s.size {
		return 0, errEnd
	}
	n := min(s.random.Int64N(int64(len(b)))+1, s.size-s.at)
	fill(b[:n], s.at)
	s.at += n
	return int(n), nil
}

// TestSpool: all bytes come out in order, whether they fit into memory, went through files, or no
// file could be written.
func TestSpool(t *testing.T) {
	for _, test := range []struct {
		name string
		size int64
		late bool // reading begins when all has come
		room func(int64) bool
	}{
		{"memory", spoolMemory, true, nil},
		{"files", 3*spoolSegment + 1, true, nil},
		{"both by turns", 2 * spoolSegment, false, nil},
		{"no room for files", spoolSegment, false, func(int64) bool { return false }},
	} {
		t.Run(test.name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			s := newSpool(t.TempDir(), test.room)
			defer s.close()
			received := make(chan struct{})
			go func() {
				defer close(received)
				s.receive(&source{size: test.size, random: rand.New(rand.NewPCG(3, 4))})
			}()
			if test.late {
				<-received
			}
			got, want := make([]byte, spoolRead), make([]byte, spoolRead)
			var at int64
			for {
				n, err := s.Read(got[:1+random.IntN(len(got))])
				fill(want[:n], at)
				if !bytes.Equal(got[:n], want[:n]) {
					t.Fatalf("wrong bytes behind %d", at)
				}
				at += int64(n)
				if err != nil {
					if err != errEnd || at != test.size {
						t.Fatalf("%v behind %d bytes of %d", err, at, test.size)
					}
					break
				}
			}
			<-received
			if received, _ := s.status(); received != test.size {
				t.Errorf("%d bytes received", received)
			}
		})
	}
}

// broken is a connection whose error is that of a Link.
type broken struct{ io.Reader }

func (b broken) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err != nil {
		err = &UnavailableError{"a:1", "it broke", err}
	}
	return n, err
}

// TestSpoolWithoutFiles: if the source had to wait because no file could be written, the error of
// the connection tells why.
func TestSpoolWithoutFiles(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for _, test := range []struct {
		dir  string
		room bool
		want string
	}{
		{missing, true, missing},
		{t.TempDir(), false, "not enough room"},
	} {
		full := make(chan struct{})
		var once sync.Once
		s := newSpool(test.dir, func(int64) bool {
			once.Do(func() { close(full) })
			return test.room
		})
		go s.receive(broken{&source{size: spoolMemory + spoolRead, random: rand.New(rand.NewPCG(1, 2))}})
		<-full
		n, err := io.Copy(io.Discard, s)
		if n != spoolMemory+spoolRead || !errors.Is(err, errEnd) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%d bytes, %v, want %s", n, err, test.want)
		}
	}
}

// TestSpoolStatus: the disk may be slow, and status answers meanwhile.
func TestSpoolStatus(t *testing.T) {
	var s *spool
	free := false
	s = newSpool(t.TempDir(), func(int64) bool {
		if free = s.mu.TryLock(); free {
			s.mu.Unlock()
		}
		return true
	})
	defer s.close()
	s.receive(&source{size: spoolMemory + spoolRead, random: rand.New(rand.NewPCG(1, 2))})
	if !free {
		t.Error("a new file is made with the lock held")
	}
}

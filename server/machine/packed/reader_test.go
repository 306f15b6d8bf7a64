package packed

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"testing/iotest"
)

func TestReader(t *testing.T) {
	long := bytes.Repeat([]byte("x"), 3<<20)
	b := append(binary.AppendUvarint([]byte{1, 2}, 1<<63), long...)
	in := NewReader(iotest.HalfReader(bytes.NewReader(append(b, 7))))
	form := in.Head(1, 2)
	n := in.Uvarint()
	text := in.Append([]byte("a"), uint64(len(long)))
	if form != 2 || n != 1<<63 || string(text) != "a"+string(long) {
		t.Errorf("form %d, number %d, %d bytes", form, n, len(text))
	}
	if last := in.Byte(); last != 7 || in.Err != nil {
		t.Errorf("%d, %v", last, in.Err)
	}
	if in.Byte() != 0 || !errors.Is(in.Err, ErrDamaged) || in.Uvarint() != 0 {
		t.Errorf("behind the end: %v", in.Err)
	}
}

func TestReaderRefuses(t *testing.T) {
	number := func(in *Reader) { in.Uvarint() }
	head := func(in *Reader) { in.Head(1, 3) }
	broken := errors.New("disk on fire")
	for _, c := range []struct {
		b    string
		read func(*Reader)
		want error
	}{
		{"\x80", number, ErrDamaged},
		{"\x81\x00", number, ErrDamaged}, // not in the shortest form
		{"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02", number, ErrDamaged},
		{"\x00\x01", head, ErrDamaged},
		{"\x01", head, ErrDamaged},
		{"\x02\x01", head, ErrNewer},
		{"\x01\x04", head, ErrNewer},
		{"few", func(in *Reader) { in.Append(nil, 1<<60) }, ErrDamaged},
	} {
		in := NewReader(bytes.NewReader([]byte(c.b)))
		c.read(in)
		if !errors.Is(in.Err, c.want) {
			t.Errorf("%q: %v, want %v", c.b, in.Err, c.want)
		}
	}
	in := NewReader(iotest.ErrReader(broken))
	in.Byte()
	if !errors.Is(in.Err, broken) {
		t.Errorf("error of what it reads from: %v", in.Err)
	}
}

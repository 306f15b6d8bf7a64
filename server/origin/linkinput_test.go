package origin

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestLongCommands: commands of all lengths are whole, and the buffer of a long one does not stay.
func TestLongCommands(t *testing.T) {
	var stream []byte
	sizes := []int{1, inputBytes - 1, inputBytes, 20 * inputBytes, 3, inputBytes / 2, 5}
	for _, size := range sizes {
		stream = resp.AppendRequest(stream, "SET", "a", strings.Repeat("x", size))
	}
	stream = append(stream, requests("PING", strings.Repeat("PING ", inputBytes))...)
	in := input{from: bytes.NewReader(stream)}
	for _, size := range sizes {
		args, _, err := in.command()
		if err != nil || len(args) != 3 || len(args[2]) != size {
			t.Fatalf("%d bytes: %d arguments, %v", size, len(args), err)
		}
	}
	if cap(in.buf) > 4*inputBytes {
		t.Errorf("the buffer has %d bytes", cap(in.buf))
	}
	if args, _, err := in.command(); err != nil || len(args) != 1 {
		t.Errorf("%d arguments, %v", len(args), err)
	}
	if args, _, err := in.command(); err != nil || len(args) != inputBytes {
		t.Errorf("%d arguments, %v", len(args), err)
	}
}

// TestAnnouncedLength: an argument may be longer than clients may send here. Its announced length
// alone takes little memory.
func TestAnnouncedLength(t *testing.T) {
	in := input{from: strings.NewReader("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4294967296\r\nx")}
	if _, _, err := in.command(); !errors.Is(err, io.EOF) || cap(in.buf) > 2*maxAhead {
		t.Errorf("%v, the buffer has %d bytes", err, cap(in.buf))
	}
}

package store

import (
	"bytes"
	"encoding/binary"
	"testing"
)

func TestEntryDecoding(t *testing.T) {
	for _, b := range [][]byte{
		nil,
		bytes.Repeat([]byte{0}, 40),
		{1, 2},
		append([]byte{1, 9}, make([]byte, 40)...),
		append([]byte{1, 1}, make([]byte, 40)...),
	} {
		if _, err := DecodeEntry(b); err == nil {
			t.Errorf("% x was taken", b)
		}
	}
	b := make([]byte, 33)
	b[0], b[1] = 1, 2
	binary.LittleEndian.PutUint64(b[24:], 1)
	if _, err := DecodeEntry(b); err != nil {
		t.Error(err)
	}
}

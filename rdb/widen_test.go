package rdb

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

// listAtBound returns the value of a list with a long text and "v". back follows the long text.
func listAtBound(text []byte, back ...byte) []byte {
	p := newPacker(nil)
	p.text(text)
	p.b = append(p.b[:packHead+5+len(text)], back...)
	p.text([]byte("v"))
	return appendText([]byte{typeListNodes, 1, nodePacked}, p.finish())
}

func TestWiden(t *testing.T) {
	for size, back := range map[int][]byte{16378: {0x7f, 0xff}, 2097146: {0x7f, 0xff, 0xff}} {
		text := bytes.Repeat([]byte{0x7f}, size)
		for _, version := range []uint16{version88, newest, valkey} {
			summed := seal(listAtBound(text, back...), 0, version)
			unsummed := slices.Concat(summed[:len(summed)-8], make([]byte, 8))
			for _, payload := range [][]byte{summed, unsummed} {
				before := bytes.Clone(payload)
				wide := Widen(payload)
				if !slices.EqualFunc(decode(t, wide).Texts, [][]byte{text, []byte("v")}, bytes.Equal) {
					t.Errorf("%d bytes, version %d: the list has other texts", size, version)
				}
				if !decode(t, payload).Misread || decode(t, wide).Misread {
					t.Errorf("%d bytes, version %d: Misread is wrong", size, version)
				}
				if !bytes.Equal(payload, before) || !bytes.Equal(Widen(wide), wide) {
					t.Errorf("%d bytes, version %d: an argument was changed", size, version)
				}
			}
		}
	}
}

func TestWidenLeavesOtherPayloads(t *testing.T) {
	text := bytes.Repeat([]byte("x"), 16378)
	short := func() []byte { return listAtBound(text, 0x7f, 0xff) }
	flipped := seal(short(), 0, version88)
	flipped[100]++
	wrongSize := short()
	binary.LittleEndian.PutUint32(wrongSize[len(wrongSize)-len(text)-17:], 1)
	for name, payload := range map[string][]byte{
		"the usual form":    seal(listAtBound(text, 0, 0xff, 0xff), 0, version88),
		"below the bound":   seal(listAtBound(text[1:], 0x7f, 0xfe), 0, version88),
		"a wrong checksum":  flipped,
		"a wrong size":      seal(wrongSize, 0, version88),
		"cut off":           seal(short()[:9000], 0, version88),
		"a string":          seal(append([]byte{typeString}, short()[3:]...), 0, version88),
		"a plain list node": seal(append([]byte{typeListNodes, 1, nodePlain}, short()[3:]...), 0, version88),
		"nothing":           nil,
	} {
		if !bytes.Equal(Widen(payload), payload) {
			t.Errorf("%s was changed", name)
		}
	}
}

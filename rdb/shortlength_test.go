package rdb

import (
	"bytes"
	"testing"
)

// listAtBound returns the payload of a list with a long text and "v". back follows the long text.
func listAtBound(text []byte, back ...byte) []byte {
	p := newPacker(nil)
	p.text(text)
	p.b = append(p.b[:packHead+5+len(text)], back...)
	p.text([]byte("v"))
	return seal(appendText([]byte{typeListNodes, 1, nodePacked}, p.finish()), 0, version88)
}

func TestShortBackLengths(t *testing.T) {
	for _, test := range []struct {
		size    int
		back    []byte
		short   bool
		earlier string // what 0.8.0 has read after the long text
	}{
		{16377, []byte{0x7f, 0xfe}, false, "v"},
		{16378, []byte{0, 0xff, 0xff}, false, "v"},
		{16378, []byte{0x7f, 0xff}, true, "118"},
		{2097146, []byte{0, 0xff, 0xff, 0xff}, false, "v"},
		{2097146, []byte{0x7f, 0xff, 0xff}, true, "118"},
	} {
		text := bytes.Repeat([]byte{0x7f}, test.size)
		payload := listAtBound(text, test.back...)
		v := decode(t, payload)
		if !bytes.Equal(v.Texts[0], text) || string(v.Texts[1]) != "v" || v.ShortLengths != test.short {
			t.Errorf("%d bytes and %x: read %q, short: %v", test.size, test.back, v.Texts[1], v.ShortLengths)
		}
		v, err := DecodeWithoutShortLengths(payload)
		if err != nil || string(v.Texts[1]) != test.earlier {
			t.Errorf("%d bytes and %x: read %q as before, %v", test.size, test.back, v.Texts[1:], err)
		}
	}
}

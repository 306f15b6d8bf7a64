package rdb

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/streamd/streamd/stream"
)

// TestPortable: the converted payload has a form that release 0.1.0 reads, and the same value.
func TestPortable(t *testing.T) {
	const entry = "0f" + "01" + "10" + "00000000000000010000000000000001" +
		"1d" + "1d0000000a0001010001010181610200010201000100018162020401ff"
	hash := unhex(t, "16"+"02"+"0166"+"0176"+"00d8c32cbb030000"+"0167"+"0177"+"ffffffffffffffff")
	names := payloadOf(t, "1f"+"01"+"02"+"0161"+"0162"+"0178"+"0179")
	for _, test := range []struct {
		name              string
		payload           []byte
		kind              byte
		value, correction string
	}{
		{"Valkey's deadlines", seal(bytes.Clone(hash), 0, 80), typeHashTimed, "f=v@4102444800000 g=w@0 ", ""},
		{"shared names", names, typeHash, "a=x b=y ", ""},
		{"a later version", seal([]byte{typeString, 1, 'v'}, 0, 17), typeString, "v", ""},
		{"no checksum", append(seal([]byte{typeString, 1, 'v'}, 0, 11)[:5], make([]byte, 8)...), typeString, "v", ""},
		{"a wrong length", seal(unhex(t, entry+"05"+"0101"+"00"), 0, 9), typeStream, "1-1", "1 entries, not 5 as its payload says"},
		{"a right length", seal(unhex(t, entry+"01"+"0101"+"00"), 0, 9), typeStream, "1-1", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			before := bytes.Clone(test.payload)
			got, correction := Portable(test.payload)
			if !bytes.Equal(before, test.payload) {
				t.Error("the client's payload was changed")
			}
			if correction != test.correction || got[0] != test.kind || binary.LittleEndian.Uint16(got[len(got)-tailBytes:]) > newest {
				t.Errorf("%x, mended: %s", got, correction)
			}
			v := decode(t, got)
			value := string(v.Text)
			switch v.Type {
			case Hash:
				value = describeHash(v)
			case Stream:
				value = v.Stream.LastEntryID().String()
				if v.Stream.Len() != 1 || v.Stream.LastID() != (stream.ID{MS: 1, Seq: 1}) {
					t.Errorf("%d entries", v.Stream.Len())
				}
			}
			if value != test.value {
				t.Errorf("%s, want %s", value, test.value)
			}
			if again, _ := Portable(got); !bytes.Equal(again, got) {
				t.Errorf("%x became %x", got, again)
			}
		})
	}

	good := seal([]byte{typeString, 1, 'v'}, 0, 11)
	flipped := bytes.Clone(good)
	flipped[len(flipped)-1]++
	for name, payload := range map[string][]byte{
		"good": good, "flipped": flipped, "nothing": nil, "a tail": good[len(good)-tailBytes:],
		"torn stream": seal([]byte{typeStream, 5, 1}, 0, 9), "a module's": seal([]byte{7, 1}, 0, 12),
		"a later type": seal([]byte{99, 1}, 0, 18),
	} {
		if got, correction := Portable(payload); !bytes.Equal(got, payload) || correction != "" {
			t.Errorf("%s: %x became %x", name, payload, got)
		}
	}
}

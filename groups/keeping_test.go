package groups

import (
	"encoding/hex"
	"testing"

	"github.com/streamd/streamd/stream"
)

func TestEncodeGoldenVersion6(t *testing.T) {
	k := Keeping{
		PassedFrom:   stream.ID{MS: 1, Seq: 2},
		PassedTo:     stream.ID{MS: 3, Seq: 4},
		PassedMS:     5,
		Refiltered:   true,
		LettersDueMS: 6,
		Early:        7,
		EarlyMS:      8,
	}
	var x Set
	x.SetKeeping(k)
	image := x.Freeze()
	x.SetKeeping(Keeping{})
	encoded := image.Encode(nil)
	if got := hex.EncodeToString(encoded); got != "0600"+"00000000"+"01020304"+"0a010c0e10" {
		t.Error(got)
	}
	if back, _, err := Decode(encoded); err != nil || back.Keeping() != k {
		t.Errorf("%+v, %v", back, err)
	}
	if version := x.Encode(nil)[0]; version != 1 {
		t.Errorf("an empty set has version %d", version)
	}
}

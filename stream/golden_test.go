package stream

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
)

// Encodings of streams as in snapshots. They never change; a later version gets a constant of its
// own.
const (
	// written by release 0.1.0
	golden2 = "11000000400d2a3f0202ea0700e9070003646401000102010108000000489e553e0170010169ea07001c0000000af29ccbe80700e9070001023708056669656c64016eea0700" +
		"ea07000101270043000000c59d3ce8e80700800400041f00000002140524350d0a6669656c640d0a0124310d0a6e0d0a0576616c756580010a0001000576616c7565c0c8000b00" +
		"02000576616c7565c19001"
	golden3 = "2e0000004a5948620302ea0700e9070003646401000102010102064d4158414745023764064d41584c454e033130300102030405030208000000489e553e0170010169ea07001c00" +
		"00000af29ccbe80700e9070001023708056669656c64016eea0700ea07000101270043000000c59d3ce8e80700800400041f00000002140524350d0a6669656c640d0a0124310d0a" +
		"6e0d0a0576616c756580010a0001000576616c7565c0c8000b0002000576616c7565c190012b000000fd210446d00f0103056669656c640576616c7565046e6f7465e80702040566" +
		"69656c640576616c7565016e03333030"
	golden4 = "170000001474cc9104020200000002646400000001010100000000000002020a0000009395f0a6010002000202240201661d000000cbd9fda60100800400040e000000010801" +
		"24310d0a660d0a017600040001000176100000002603b8e9d00f000201610162e8070102016301640700000084c15acb01010203040506070000003e93b4b002020000000000" +
		"260000006822ffca03067265706f727409302039202a202a202a0355544300a84602b8178180808080200101000409000000302e4d4c0402008813000000000f00000057557a" +
		"ac05d00f808080808020701700000000030000001acd77a206010055000000b316f224078cddd593cfefb68e64ddd8abf8a2d8c886f801020000000000000000000000000000" +
		"0002000000000000f3ea99c2c8f4b6a0880187ebf18afaccc98079d0070000000000000000000000010000030000000000010b000000ebb9d4a90802008c6e75f27cdb1c6411" +
		"00000056a8c97709d00f808080808020ffe3bb7a21b75dec31000000e4f8327a0a1b000473756d730166016e00016e022e6e036f757400140a01000a00130101760a01000104" +
		"312e3530000104312e353002000000f09ff9aa0b010b0000006fdb8f9f0bf60404000001670163010100000051537d5200"
)

// goldenDelayed has a bundle with three delayed entries, of which the second is cancelled.
const goldenDelayed = "17000000b458bad60400000000000064640000000000000000000000000300440000004017a3e710fc790950fb269ee6" +
	"1117d423274268b882333e649b27f0a7e77a09ce269fcf7fd00f808080808020020101030000003be803012ed007022e" +
	"00030102000000000000000100000051537d5200"

func TestGoldenDelayedBundle(t *testing.T) {
	src, s := newShelf(), New()
	delay(t, s, 2000, pair("a", "b"), "note")
	cancelled := delay(t, s, 3000, pair("a", "c"), "")
	last := delay(t, s, 4000, pair("d", "e"), "")
	s.BundleDelayed(src, MinID, 1<<20)
	s.CancelDelayed(cancelled)
	if got := hex.EncodeToString(s.Encode(nil)); got != goldenDelayed {
		t.Fatalf("got %s", got)
	}
	read, err := DecodeBundled(hex.NewDecoder(strings.NewReader(goldenDelayed)), nil, src)
	if err != nil {
		t.Fatal(err)
	}
	if fields := read.DelayedFields(last); read.NumDelayed() != 2 || len(fields) != 2 || string(fields[1]) != "e" {
		t.Errorf("%d entries, and the last has %q", read.NumDelayed(), fields)
	}
}

// goldenStream returns the stream that golden2 encodes.
func goldenStream(t *testing.T) *Stream {
	s := New()
	for i, n := range []string{"0", "100", "200"} {
		err := s.Append(ID{1000 + uint64(i), 0}, append(pair("field", "value"), pair("n", n)...),
			Limits{NodeMaxBytes: 4096, NodeMaxEntries: 2})
		if err != nil {
			t.Fatal(err)
		}
	}
	s.Delete(ID{1001, 0})
	s.Idmp().Record([]byte("p"), []byte("i"), ID{1002, 0})
	return s
}

func TestGolden(t *testing.T) {
	plain := goldenStream(t)
	plain.Counters() // creates the extension, but it has nothing to encode
	more := goldenStream(t)
	more.SetOptions(policy.Values{}.With(policy.MaxLen, "100").With(policy.MaxAge, "7d"))
	*more.Counters() = Counters{Trimmed: 1, DeletedAcked: 2, Rejected: 3, Delayed: 4, Lost: 5}
	more.CancelDelayed(delay(t, more, 2000, pair("a", "b"), ""))
	delay(t, more, 2000, pair("field", "value"), "note")
	delay(t, more, 3000, append(pair("field", "value"), pair("n", "300")...), "")
	for _, test := range []struct {
		name, want string
		s          *Stream
	}{{"version 2", golden2, plain}, {"version 3", golden3, more}, {"version 4", golden4, withAllFields(t)}} {
		if got := hex.EncodeToString(test.s.Encode(nil)); got != test.want {
			t.Errorf("%s: got %s", test.name, got)
		}
		src, err := hex.DecodeString(test.want)
		if err != nil {
			t.Fatal(err)
		}
		s, rest, err := Decode(src)
		if err != nil || len(rest) > 0 {
			t.Fatalf("%s: %v, %d bytes left", test.name, err, len(rest))
		}
		if got := hex.EncodeToString(s.Encode(nil)); got != test.want {
			t.Errorf("%s is written as %s", test.name, got)
		}
	}
}

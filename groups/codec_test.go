package groups

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// sampleSet has every feature of the encoding.
func sampleSet() *Set {
	x := New()
	x.Create([]byte("empty"), stream.MaxID, -1)
	g := x.Create([]byte("g"), stream.ID{MS: 1000, Seq: 7}, 12)
	bob := g.AddConsumer([]byte("bob"), 5000)
	alice := g.AddConsumer([]byte("alice"), 6000)
	alice.ActiveMS = 6001
	g.Put(stream.ID{MS: 1000, Seq: 1}, bob, 5000, 1)
	g.Put(stream.ID{MS: 1000, Seq: 2}, alice, 6001, 2)
	g.Put(stream.ID{MS: 1001}, bob, 5000, math.MaxInt64)
	g.Nack(stream.ID{MS: 1002, Seq: 3}, 4)
	g.Nack(stream.ID{MS: 900}, math.MaxInt64)
	return x
}

func TestEncodeGolden(t *testing.T) {
	const want = "01" + "02" +
		"05" + "656d707479" + "ffffffffffffffffff01" + "ffffffffffffffffff01" + "01" + "00" + "00" +
		"01" + "67" + "e807" + "07" + "18" + "02" +
		"05" + "616c696365" + "e05d" + "e25d" + "01" +
		"03" + "626f62" + "904e" + "01" + "02" +
		"05" +
		"00" + "8407" + "00" + "ffffffffffffffff7f" +
		"02" + "64" + "01" + "904e" + "01" +
		"01" + "00" + "01" + "d20f" + "02" +
		"02" + "01" + "00" + "d10f" + "ffffffffffffffff7f" +
		"00" + "01" + "03" + "04" +
		"ea07" + "03" + "8407" + "00"
	if got := hex.EncodeToString(sampleSet().Encode(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// extendedSet has every feature of version 2, too.
func extendedSet() *Set {
	x := sampleSet()
	g := x.Get([]byte("g"))
	g.SetOptions(policy.Values{}.With(policy.Visibility, "30s").With(policy.MaxDeliver, "5"))
	g.SetAskedMS(6001)
	g.SetIdle(6002)
	x.Marks = Marks{HeldTo: stream.ID{MS: 901, Seq: 2}, Review: stream.ID{MS: 902, Seq: 3}}
	g.SetBegan(stream.ID{MS: 900, Seq: 1})
	*g.Counters() = Counters{Retried: 1, Timeouts: 2, DeadLetters: 3, Lost: 4}
	g.Restart(5000, 10)
	g.Restart(6000, math.MaxInt64)
	g.PassOver(stream.ID{MS: 1002, Seq: 5})
	g.PassOver(stream.ID{MS: 1002, Seq: 4})
	g.PutRetry(stream.ID{MS: 1002, Seq: 1}, nil, 7000, 2)
	g.PutRetry(stream.ID{MS: 1002, Seq: 2}, g.Consumer([]byte("bob")), 7001, 3)
	return x
}

func TestEncodeGoldenVersion2(t *testing.T) {
	const want = "02" + "02" +
		"05" + "656d707479" + "ffffffffffffffffff01" + "ffffffffffffffffff01" + "01" + "00" + "00" +
		"00" + "00000000" + "00000000" + "00" + "00" +
		"01" + "67" + "e807" + "07" + "18" + "02" +
		"05" + "616c696365" + "e05d" + "e25d" + "01" +
		"03" + "626f62" + "904e" + "01" + "03" +
		"07" +
		"00" + "8407" + "00" + "ffffffffffffffff7f" +
		"04" + "64" + "01" + "904e" + "01" +
		"02" + "00" + "01" + "d20f" + "02" +
		"04" + "01" + "00" + "d10f" + "ffffffffffffffff7f" +
		"01" + "01" + "01" + "a01f" + "02" +
		"05" + "00" + "01" + "02" + "03" +
		"00" + "00" + "01" + "04" +
		"ea07" + "03" + "8407" + "00" +
		"02" + "0a" + "4d415844454c49564552" + "01" + "35" + "0a" + "5649534942494c495459" + "03" + "333073" +
		"e25d" + "e45d" + "8407" + "01" + "02040608" +
		"02" + "904e" + "14" + "e05d" + "feffffffffffffffff01" +
		"02" + "ea07" + "04" + "ea07" + "05" +
		"8507" + "02" + "8607" + "03"
	if got := hex.EncodeToString(extendedSet().Encode(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestEncodeGoldenVersion3: a start is all that version 3 adds.
func TestEncodeGoldenVersion3(t *testing.T) {
	x := New()
	x.Create([]byte("a"), stream.ID{MS: 9}, -1)
	x.Create([]byte("g"), stream.ID{MS: 9}, -1).SetStart(stream.ID{MS: 9, Seq: 1})
	const want = "03" + "02" +
		"01" + "61" + "0900" + "01" + "00" + "00" + "00" + "00000000" + "00000000" + "00" + "00" + "0000" +
		"01" + "67" + "0900" + "01" + "00" + "00" + "00" + "00000000" + "00000000" + "00" + "00" + "0901" +
		"0000" + "0000"
	encoded := x.Encode(nil)
	if got := hex.EncodeToString(encoded); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	back, _, err := Decode(encoded)
	if err != nil || !bytes.Equal(back.Encode(nil), encoded) {
		t.Errorf("decoded: %v", err)
	}
}

// TestVersion1IsWrittenWhereItCan: a release that knows version 1 alone reads all groups that have nothing of version 2.
func TestVersion1IsWrittenWhereItCan(t *testing.T) {
	x := extendedSet()
	x.Marks = Marks{}
	g := x.Get([]byte("g"))
	id := stream.ID{MS: 1002, Seq: 1}
	*g.Counters(), g.ext.restarts, g.ext.askedMS, g.ext.idleMS, g.ext.began = Counters{}, nil, 0, 0, stream.ID{}
	g.SetOptions(policy.Values{})
	g.SetLastID(stream.MaxID)
	g.Put(id, g.Consumer([]byte("bob")), 1, 1)
	g.Ack(id)
	if version := x.Encode(nil)[0]; version != 2 {
		t.Errorf("version %d with a retry", version)
	}
	g.Ack(stream.ID{MS: 1002, Seq: 2})
	g.SetLastID(stream.ID{MS: 1000, Seq: 7})
	if !bytes.Equal(x.Encode(nil), sampleSet().Encode(nil)) {
		t.Error("what is left of an extension is in the encoding")
	}
}

func TestEncodeDoesNotDependOnTheLayout(t *testing.T) {
	straight, crooked := New(), New()
	g := straight.Create([]byte("g"), stream.MinID, 0)
	a, b := g.AddConsumer([]byte("a"), 1), g.AddConsumer([]byte("b"), 1)
	for n := range uint64(1000) {
		owner := a
		if n%3 == 0 {
			owner = b
		}
		g.Put(stream.ID{MS: 5, Seq: n}, owner, 9, 1)
	}
	g = crooked.Create([]byte("g"), stream.MinID, 0)
	g.AddConsumer([]byte("x"), 1)
	b = g.AddConsumer([]byte("b"), 1)
	g.DeleteConsumer([]byte("x"))
	a = g.AddConsumer([]byte("a"), 1)
	for n := uint64(2000); n > 0; n-- {
		owner := a
		if (n-1)%3 == 0 {
			owner = b
		}
		g.Put(stream.ID{MS: 5, Seq: n - 1}, owner, 9, 1)
	}
	for n := range uint64(1000) {
		g.Ack(stream.ID{MS: 5, Seq: 1000 + n})
	}
	if !bytes.Equal(straight.Encode(nil), crooked.Encode(nil)) {
		t.Error("equal content, different encodings")
	}
	if err := crooked.Check(); err != nil {
		t.Error(err)
	}
}

// TestEncodeTo asks for the same bytes as Encode, over several writes.
func TestEncodeTo(t *testing.T) {
	x := sampleSet()
	g := x.Get([]byte("g"))
	c := g.Consumer([]byte("bob"))
	for n := range uint64(50_000) {
		g.Put(stream.ID{MS: 2000 + n, Seq: n % 3}, c, int64(n), 1)
	}
	w := &countingWriter{}
	if err := x.EncodeTo(w); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(w.Bytes(), x.Encode(nil)) || w.writes < 3 {
		t.Errorf("%d writes, %d bytes", w.writes, w.Len())
	}
	if err := x.EncodeTo(failingWriter{}); !errors.Is(err, errWrite) {
		t.Errorf("got %v, want the writer's error", err)
	}
}

type countingWriter struct {
	bytes.Buffer
	writes int
}

func (w *countingWriter) Write(p []byte) (int, error) {
	w.writes++
	return w.Buffer.Write(p)
}

var errWrite = errors.New("disk full")

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errWrite }

func TestDecodeRefusesEveryPrefix(t *testing.T) {
	for _, encoded := range [][]byte{sampleSet().Encode(nil), extendedSet().Encode(nil)} {
		for n := range encoded {
			if _, _, err := Decode(encoded[:n]); !errors.Is(err, ErrCorrupt) {
				t.Errorf("version %d, prefix of %d bytes: %v", encoded[0], n, err)
			}
		}
	}
}

func TestDecodeRefusesWrongContent(t *testing.T) {
	const (
		head  = "01" + "01" + "0167" + "00" + "00" + "01"
		head2 = "02" + "01" + "0167" + "0900" + "01"
		none  = "00" + "00" + "00000000" // of options, asked and counters
	)
	for name, text := range map[string]string{
		"version":                    "0000",
		"groups out of order":        "0102" + "0162" + "0000010000" + "0161" + "0000010000",
		"group twice":                "0102" + "0161" + "0000010000" + "0161" + "0000010000",
		"long number":                "018000",
		"consumer twice":             head + "02" + "0161000000" + "0161000000" + "00",
		"count too low":              head + "01" + "0161000000" + "01" + "0101010001",
		"count too high":             head + "01" + "0161000002" + "01" + "0101010001",
		"unknown owner":              head + "01" + "0161000001" + "01" + "0201010001",
		"entry twice":                head + "01" + "0161000002" + "02" + "0101010001" + "0100000001",
		"id wraps around":            head + "01" + "0161000002" + "02" + "0101010001" + "01ffffffffffffffffff01000001",
		"negative count":             head + "00" + "01" + "000101" + "ffffffffffffffffff01" + "0101",
		"zone entry twice":           head + "00" + "02" + "00010101" + "00000101" + "0101" + "0101",
		"zone entry unknown":         head + "00" + "01" + "00010101" + "0102",
		"zone entry owned":           head + "01" + "0161000001" + "02" + "0101010001" + "00000101" + "0101",
		"version 2 for nothing":      head2 + "00" + "00" + none + "00" + "00",
		"zone entry is a retry":      head2 + "00" + "02" + "0101010000" + "00000101" + "0101" + none + "00" + "00",
		"restart without extra":      head2 + "00" + "00" + none + "01" + "0200" + "00",
		"too many restarts":          head2 + "00" + "00" + none + "11" + strings.Repeat("0202", 17) + "00",
		"passed over, behind":        head2 + "00" + "00" + none + "00" + "01" + "0900",
		"passed over, out of order":  head2 + "00" + "00" + none + "00" + "02" + "0b00" + "0a00",
		"options of a broken length": head2 + "00" + "00" + "01ff" + none,
	} {
		data, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := Decode(data); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestDecodeNamesLaterVersion(t *testing.T) {
	if _, _, err := Decode([]byte{codecVersion + 1, 0}); !errors.Is(err, stream.ErrNewer) || !strings.HasSuffix(err.Error(), fmt.Sprintf("groups of version %d, this streamd reads %d", codecVersion+1, codecVersion)) {
		t.Errorf("got %v", err)
	}
}

func TestDecodeNamesOptionsOfALaterStreamd(t *testing.T) {
	encoded := bytes.Replace(extendedSet().Encode(nil), []byte("VISIBILITY"), []byte("VISIBILITZ"), 1)
	if _, _, err := Decode(encoded); !errors.Is(err, stream.ErrNewer) || !strings.Contains(err.Error(), "VISIBILITZ") {
		t.Errorf("got %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sampleSet().Encode(nil))
	f.Add(extendedSet().Encode(nil))
	f.Add(New().Encode(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		x, rest, err := Decode(data)
		if Plain(data) && (err != nil || len(rest) > 0) {
			t.Fatalf("%x seems plain (%v)", data, err)
		}
		if err != nil {
			return
		}
		if err := x.Check(); err != nil {
			t.Fatal(err)
		}
		if used := data[:len(data)-len(rest)]; !bytes.Equal(x.Encode(nil), used) {
			t.Fatalf("%x decodes to %x", used, x.Encode(nil))
		}
	})
}

// TestEncodeGoldenVersion4: a group with a flow, which has passed over an entry.
func TestEncodeGoldenVersion4(t *testing.T) {
	x, s := New(), stream.New()
	for i, key := range []string{"a", "a", "b"} {
		if err := s.Append(stream.ID{MS: uint64(i + 1)}, [][]byte{[]byte("k"), []byte(key)}, stream.Limits{}); err != nil {
			t.Fatal(err)
		}
	}
	g := x.Create([]byte("g"), stream.ID{}, 0)
	g.SetRules(&policy.GroupRules{Flow: policy.Flow{KeyField: "k", Order: true, Turns: true, Rate: policy.Limit{N: 9, PerMS: 50}, SingleMS: 7}})
	g.Regulate(s, 10)
	var d Dealer
	for d.Begin(g, s, g.AddConsumer([]byte("c"), 10), 10); d.Next(); {
		d.Deliver(1, true)
	}
	d.End()
	const golden = "0401016701000101016314010202020100140102020000010000000000000000000000000001010163000000016b000101000000093200000703000300" +
		"0000000402013c00020002bf88e2a6c4e382ad5784808080209f9cd9f4e1d68ce3e601838080802001020002020100020002000100000000000000"
	encoded := x.Encode(nil)
	if got := hex.EncodeToString(encoded); got != golden {
		t.Fatalf("got %s", got)
	}
	for n := range len(encoded) {
		if _, _, err := Decode(encoded[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
	later := slices.Concat(encoded[:len(encoded)-5], []byte{tagReceipts + 1}, encoded[len(encoded)-5:])
	if _, _, err := Decode(later); !errors.Is(err, stream.ErrNewer) {
		t.Errorf("an unknown field: %v", err)
	}
}

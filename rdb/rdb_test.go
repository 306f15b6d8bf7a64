package rdb

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// Payloads of Redis 7.0, 7.4 and 8.0.
const (
	oneEntry  = "150110000000000000000100000000000000011d1d0000000a0001010001010181610200010201000100018162020401ff0101010101000001000c00d7e5baef128b9484"
	oneGroup  = "15000000000000000000010167000081ffffffffffffffff00000c00345be72ccd7ab2b2"
	session70 = "130110000000000000000100000000000000013f3f00000018000201010101018166020001020100010001817602040100010101dfff0202018166020a01816802817702080103010201dfff02c12c020401ff0203000101030003010167010181ffffffffffffffff01000000000000000100000000000000010068e5cf8b010000030102416c42cd0000a201000001000000000000000100000000000000010a002e7cf690cb01bf35"
	session74 = "150110000000000000000100000000000000013f3f00000018000201010101018166020001020100010001817602040100010101dfff0202018166020a01816802817702080103010201dfff02c12c020401ff0203000101030003010167010181ffffffffffffffff01000000000000000100000000000000010068e5cf8b010000030102416c43cd0000a201000043cd0000a201000001000000000000000100000000000000010c000222c98b49d27531"
	squeezed7 = "13011000000000000000010000000000000001c3405e40b91fb900000024000501000102018b74656d70657261747572650c85706c616365064017000020010815019263656c6c6172e0030501130520350001201d0016e0101d403d0017e0101d0003203b0018e0101d0004201d0019e00d1d0101ff0505010101000005000a008f5d97d6878f90cb"
)

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// bare is a payload without version and checksum.
func bare(payload []byte) []byte { return payload[:len(payload)-tailBytes] }

func decode(t testing.TB, payload []byte) Value {
	t.Helper()
	v, err := Decode(payload)
	if err != nil {
		t.Fatalf("%x: %v", payload, err)
	}
	if v.Stream != nil {
		if err := errors.Join(v.Stream.Check(), v.Groups.Check()); err != nil {
			t.Fatalf("%x: %v", payload, err)
		}
	}
	var d Decoder
	for range 2 { // the second time it has memory to use again
		if again, err := d.Decode(payload); err != nil || show(*again) != show(v) {
			t.Fatalf("%x: a Decoder reads another value: %v", payload, err)
		}
		d.Release()
	}
	return v
}

func TestSum(t *testing.T) {
	if got := sum([]byte("123456789")); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("%x", got)
	}
}

func TestStrings(t *testing.T) {
	for payload, want := range map[string]string{
		"0001760c005a7efa72e3121487":                                          "v",
		"00c0fb0a0049c4c6f4d7263f68":                                          "-5",
		"00c12c010a00954261f265825c10":                                        "300",
		"00c2701101000a0001a408fe953095a5":                                    "70000",
		"000d313233343536373839303132330a005e0c12ae0429bc1e":                  "1234567890123",
		"00c30b405302616261e044010278797a0a00fdcbf1d3a363dffe":                strings.Repeat("ab", 40) + "xyz",
		hex.EncodeToString(AppendString(nil, nil)):                            "",
		hex.EncodeToString(AppendString(nil, []byte("007"))):                  "007",
		hex.EncodeToString(AppendString(nil, []byte("-2147483648"))):          "-2147483648",
		hex.EncodeToString(AppendString(nil, []byte("2147483648"))):           "2147483648",
		hex.EncodeToString(AppendString(nil, bytes.Repeat([]byte{0}, 70000))): strings.Repeat("\x00", 70000),
	} {
		v := decode(t, unhex(t, payload))
		if v.Stream != nil || string(v.Text) != want {
			t.Errorf("%.80s: %q, want %.80q", payload, v.Text, want)
		}
		again := AppendString([]byte("before"), v.Text)[len("before"):]
		if strings.HasPrefix(payload, "00c3") { // squeezed
			continue
		}
		if !bytes.Equal(bare(again), bare(unhex(t, payload))) {
			t.Errorf("%.80s became %x", payload, again)
		}
	}
}

// describe shows all that a stream and its groups tell.
func describe(v Value) string {
	var b strings.Builder
	s := v.Stream
	fmt.Fprintf(&b, "%d entries, %d nodes, last %v, first %v, deleted %v, added %d:", s.Len(), s.Nodes(), s.LastID(), s.FirstID(), s.MaxDeletedID(), s.EntriesAdded())
	for c := s.Scan(stream.MinID, stream.MaxID); c.Next(); {
		fmt.Fprintf(&b, " %v %q", c.ID(), c.Fields(nil))
	}
	v.Groups.Ascend(func(g *groups.Group) bool {
		fmt.Fprintf(&b, "; group %s at %v read %d:", g.Name(), g.LastID(), g.EntriesRead())
		for c := g.Pendings(stream.MinID); c.Next(); {
			p := c.Pending()
			owner := "nobody"
			if p.Owner != nil {
				owner = string(p.Owner.Name())
			}
			fmt.Fprintf(&b, " %v %s %d %d", p.ID, owner, p.SinceMS, p.Count)
		}
		g.Ascend(func(c *groups.Consumer) bool {
			fmt.Fprintf(&b, ", consumer %s %d %d", c.Name(), c.SeenMS, c.ActiveMS)
			return true
		})
		return true
	})
	s.Idmp().Each(func(pid []byte, iids []stream.Recorded) { fmt.Fprintf(&b, "; producer %s %v", pid, iids) })
	return b.String()
}

func TestStreamsOfRedis(t *testing.T) {
	const session = `2 entries, 1 nodes, last 3-0, first 1-1, deleted 3-0, added 3: 1-1 ["f" "v"] 2-0 ["f" "10" "h" "w"]; ` +
		`group g at 1-1 read -1: 1-1 Al 1700000000000 3, consumer Al 1795296382274 1795296382274`
	for _, test := range []struct{ payload, want string }{
		{oneEntry, `1 entries, 1 nodes, last 1-1, first 1-1, deleted 0-0, added 1: 1-1 ["a" "b"]`},
		{oneGroup, `0 entries, 0 nodes, last 0-0, first 0-0, deleted 0-0, added 0:; group g at 0-0 read -1:`},
		{session70, session},
		{session74, strings.ReplaceAll(session, "1795296382274 1795296382274", "1795296382275 1795296382275")},
		{squeezed7, `5 entries, 1 nodes, last 5-1, first 1-1, deleted 0-0, added 5: 1-1 ["temperature" "21" "place" "cellarcellarcellar"]` +
			` 2-1 ["temperature" "22" "place" "cellarcellarcellar"] 3-1 ["temperature" "23" "place" "cellarcellarcellar"]` +
			` 4-1 ["temperature" "24" "place" "cellarcellarcellar"] 5-1 ["temperature" "25" "place" "cellarcellarcellar"]`},
	} {
		v := decode(t, unhex(t, test.payload))
		if got := describe(v); got != test.want {
			t.Errorf("%.80s…:\n%s\nwant\n%s", test.payload, got, test.want)
		}
		if again := describe(decode(t, AppendStream(nil, v.Stream, v.Groups, true))); again != test.want {
			t.Errorf("written and read again:\n%s\nwant\n%s", again, test.want)
		}
	}
	for _, payload := range []string{oneEntry, oneGroup} { // nothing in them was deleted or squeezed
		v := decode(t, unhex(t, payload))
		if got := AppendStream(nil, v.Stream, v.Groups, true); !bytes.Equal(bare(got), bare(unhex(t, payload))) {
			t.Errorf("wrote %x, Redis %s", got, payload)
		}
	}
}

// newest is a stream with all that a payload can tell.
func newestForm() Value {
	s, g := stream.New(), groups.New()
	lim := stream.Limits{NodeMaxBytes: 4096, NodeMaxEntries: 100}
	for i := range 250 {
		fields := [][]byte{[]byte("n"), fmt.Append(nil, i*i*i-5000), []byte("text"), bytes.Repeat([]byte{'x'}, i*i%300)}
		if i%7 == 0 {
			fields = append(fields, []byte("12"), []byte("-40000000000"))
		}
		if err := s.Append(stream.ID{MS: uint64(1000 + i/3), Seq: uint64(i % 3)}, fields, lim); err != nil {
			panic(err)
		}
	}
	s.Delete(stream.ID{MS: 1000})
	s.Delete(stream.ID{MS: 1050, Seq: 1})
	s.Idmp().SetConfig(50, 3)
	for i := range 5 {
		s.Idmp().Record([]byte("p"), fmt.Append(nil, i), stream.ID{MS: uint64(1000 + i)})
	}
	s.Idmp().CountDuplicate()
	a := g.Create([]byte("a"), stream.ID{MS: 1040}, 17)
	x, y := a.AddConsumer([]byte("x"), 5000), a.AddConsumer([]byte("y"), 6000)
	y.ActiveMS = 6000
	a.Put(stream.ID{MS: 1001}, x, 5000, 1)
	a.Put(stream.ID{MS: 1003}, y, 5500, 7)
	a.Put(stream.ID{MS: 1002}, x, 5600, 1<<40)
	a.Nack(stream.ID{MS: 1004}, 2)
	a.Nack(stream.ID{MS: 1001, Seq: 1}, 0)
	g.Create([]byte("b"), stream.ID{}, -1)
	return Value{Stream: s, Groups: g}
}

// TestRetriesAreGivenBack: Redis knows no entries that wait to be delivered again. Those that are nobody's it takes for given back.
func TestRetriesAreGivenBack(t *testing.T) {
	g := groups.New()
	a := g.Create([]byte("a"), stream.ID{MS: 9}, 9)
	a.PutRetry(stream.ID{MS: 1}, nil, 7000, 3)
	a.PutRetry(stream.ID{MS: 2}, a.AddConsumer([]byte("x"), 5000), 7000, 4)
	for range 2 {
		again := decode(t, AppendStream(nil, stream.New(), g, true)).Groups.Get([]byte("a"))
		if p, _ := again.Get(stream.ID{MS: 1}); p != (groups.Pending{ID: p.ID, Count: 3}) {
			t.Errorf("nobody's: %+v", p)
		}
		if p, _ := again.Get(stream.ID{MS: 2}); p.Owner == nil || p.Retry || p.SinceMS != 7000 || p.Count != 4 {
			t.Errorf("the consumer's: %+v", p)
		}
		a.Nack(stream.ID{MS: 3}, 1)
	}
}

func TestNewestForm(t *testing.T) {
	v := newestForm()
	payload := AppendStream(nil, v.Stream, v.Groups, true)
	again := decode(t, payload)
	if got, want := describe(again), describe(v); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	if seconds, most := again.Stream.Idmp().Config(); seconds != 50 || most != 3 || again.Stream.Idmp().Added() != 5 || again.Stream.Idmp().Duplicates() != 1 {
		t.Error("the memory of producers differs")
	}
	if !bytes.Equal(again.Groups.Encode(nil), v.Groups.Encode(nil)) { // also in which order entries were given back
		t.Error("the groups differ")
	}
	if payload[0] != typeStream88 {
		t.Errorf("type %d", payload[0])
	}
}

func TestRefused(t *testing.T) {
	good := unhex(t, oneEntry)
	reseal := func(b []byte, version uint16) []byte { return seal(bytes.Clone(b), 0, version) }
	body := bare(good)
	zero := append(bytes.Clone(good[:len(good)-8]), make([]byte, 8)...)
	flipped := bytes.Clone(good)
	flipped[len(flipped)-1]++
	for name, test := range map[string]struct {
		payload []byte
		want    error
	}{
		"nothing":        {nil, ErrChecksum},
		"short":          {good[:9], ErrChecksum},
		"flipped":        {flipped, ErrChecksum},
		"no checksum":    {zero, nil},
		"later version":  {reseal(body, 17), nil},
		"Valkey":         {reseal(body, 81), nil},
		"a later type":   {reseal([]byte{99, 1}, 17), UnknownError{99, 17}},
		"Valkey's":       {reseal([]byte{25, 1}, 82), UnknownError{25, 82}},
		"Redis's alone":  {reseal([]byte{29, 1}, 81), UnknownError{29, 81}},
		"an array":       {reseal([]byte{28, 1}, 17), TypeError("an array")},
		"paths":          {reseal([]byte{23, 1}, 81), TypeError("a hash of paths")},
		"first version":  {reseal(body, 1), nil},
		"unknown type":   {reseal([]byte{99, 1}, 12), ErrFormat},
		"one byte":       {reseal([]byte{typeStream72, 1}, 12), ErrFormat},
		"a byte more":    {reseal(append(bytes.Clone(body), 0), 12), ErrFormat},
		"empty":          {reseal(nil, 12), ErrFormat},
		"a bomb":         {reseal([]byte{typeString, squeezed, 1, long64, 0, 0, 1, 0, 0, 0, 0, 0, 0}, 12), ErrFormat},
		"a string less":  {reseal([]byte{typeString, 5, 'a'}, 12), ErrFormat},
		"a huge listing": {reseal([]byte{typeStream72, long64, 255, 255, 255, 255, 255, 255, 255, 255}, 12), ErrFormat},
	} {
		if _, err := Decode(test.payload); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

// FuzzDecode: whatever bytes come with the right checksum, a value that is accepted is whole, and is read again as it was written.
func FuzzDecode(f *testing.F) {
	for _, text := range []string{listZiplist, listNodes, oneEntry, oneGroup, session70, session74, squeezed7} {
		f.Add(bare(unhex(f, text)))
	}
	v := newestForm()
	f.Add(bare(AppendStream(nil, v.Stream, v.Groups, true)))
	f.Fuzz(func(t *testing.T, body []byte) {
		payload := seal(bytes.Clone(body), 0, newest)
		v, err := Decode(payload)
		if err != nil {
			return
		}
		decode(t, payload)
		if v.Stream == nil {
			return
		}
		if again := decode(t, AppendStream(nil, v.Stream, v.Groups, true)); describe(again) != describe(v) {
			t.Errorf("%s\nbecame\n%s", describe(v), describe(again))
		}
	})
}

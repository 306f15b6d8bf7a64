package importer

import (
	"fmt"
	"testing"
	"time"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// TestFitting: values are in memory together only as far as they fit.
func TestFitting(t *testing.T) {
	size := func(bytes int) string { return fmt.Sprintf(":%d\r\n", bytes) }
	for _, test := range []struct {
		sizes map[string]string
		want  int
	}{
		{map[string]string{"MEMORY": size(100)}, 3},
		{map[string]string{"MEMORY": size(imageBytes + 1)}, 1},
		{map[string]string{"MEMORY": size(imageBytes / 2)}, 2},
		{map[string]string{"MEMORY USAGE a": size(1), "MEMORY USAGE b": size(imageBytes), "MEMORY USAGE c": size(1)}, 1},
		{map[string]string{"MEMORY": "-NOPERM\r\n"}, 3},
	} {
		s := &scriptedServer{replies: test.sizes}
		if n, err := s.place().fitting(0, texts("a b c")); n != test.want || err != nil {
			t.Errorf("%q: %d fit, want %d: %v", test.sizes, n, test.want, err)
		}
	}
}

// TestRenewedDeadline: a key whose time to live is renewed again and again does not count as
// settled.
func TestRenewedDeadline(t *testing.T) {
	s := &scriptedServer{}
	v := NewVerifier(s.place(), s.place(), Selection{})
	v.from.clocks, v.to.clocks = true, true
	from, to := image{payload: []byte("v"), deadlineMS: 5}, image{payload: []byte("v"), deadlineMS: 4}
	seen := v.hash(from, to)
	if v.hash(from, to) != seen {
		t.Error("the same images look different")
	}
	from.deadlineMS++
	if v.hash(from, to) == seen {
		t.Error("another deadline looks the same")
	}
}

func TestStreamDifference(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(v *rdb.Value)
		want   string
	}{
		{"nothing", func(*rdb.Value) {}, ""},
		{"a consumer", func(v *rdb.Value) { v.Groups.Get([]byte("g")).AddConsumer([]byte("ann"), 1) }, "group g lacks the consumer bob"},
		{"an id", func(v *rdb.Value) { v.Stream.Idmp().Record([]byte("p"), []byte("i"), soon()) }, "different ids of idempotent producers"},
		{"an old id", func(v *rdb.Value) { v.Stream.Idmp().Record([]byte("p"), []byte("i"), stream.ID{MS: 1}) }, ""},
		{"the configuration", func(v *rdb.Value) { v.Stream.Idmp().SetConfig(7, 7) }, "a different IDMP-DURATION or IDMP-MAXSIZE"},
	} {
		var values [2]rdb.Value
		for i := range values {
			values[i] = rdb.Value{Type: rdb.Stream, Stream: stream.New(), Groups: groups.New()}
			values[i].Groups.Create([]byte("g"), stream.MinID, 0)
		}
		test.change(&values[1])
		if values[1].Groups.Get([]byte("g")).NumConsumers() > 0 {
			values[0].Groups.Get([]byte("g")).AddConsumer([]byte("bob"), 1)
		}
		if got := valueDifference(&values[0], &values[1], true); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

// soon returns an id that no server forgets during the test.
func soon() stream.ID { return stream.ID{MS: uint64(time.Now().Add(time.Hour).UnixMilli())} }

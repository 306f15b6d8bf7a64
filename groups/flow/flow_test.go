package flow

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

func allHeld(stream.ID, *policy.Flow) (Status, bool) { return Status{}, true }

func newState(rules policy.Flow) *State {
	s := New(stream.ID{})
	s.SetRules(rules)
	s.SetTrackFrom(stream.ID{}, false)
	return s
}

var turns = policy.Flow{KeyField: "k", Turns: true}

func encoded(s *State) []byte {
	b, _ := s.Encode(nil, nil) // fails only with a writer
	return b
}

// TestUnreadEntries: the list has the right entries, whatever their ids and wherever entries are
// removed. Copies do not affect each other.
func TestUnreadEntries(t *testing.T) {
	defer func(usual uint64) { farNext = usual }(farNext)
	farNext = 300
	for seed := range uint64(20) {
		r, s := rand.New(rand.NewPCG(seed, 1)), newState(turns)
		var want []stream.ID
		var id stream.ID
		image, imageBytes := s.Copy(), encoded(s)
		for step := range 6000 {
			switch n := r.IntN(1000); {
			case n < 700-step/12 || len(want) == 0:
				id = laterID(r, id)
				s.Add(id, Key(2+r.IntN(2)*r.IntN(200)))
				want = append(want, id)
			case n < 850:
				c, _ := s.Next()
				s.Deliver(c, 0, false)
				want = slices.DeleteFunc(want, func(id stream.ID) bool { return id == c.ID })
			case n < 990:
				i := r.IntN(len(want))
				s.Gone(want[i])
				want = slices.Delete(want, i, i+1)
			case n < 995:
				relink(s, r, &want)
			default:
				if !bytes.Equal(encoded(image), imageBytes) {
					t.Fatalf("seed %d: an image has changed", seed)
				}
				image, imageBytes, s = s, encoded(s), s.Copy()
				checkUnread(t, s, want)
			}
		}
		s.Sweep(stream.MaxID, stream.MaxID, len(want)+1)
		checkUnread(t, s, nil)
	}
}

func laterID(r *rand.Rand, id stream.ID) stream.ID {
	switch r.IntN(600) {
	case 0:
		return stream.ID{MS: id.MS + 1<<30}
	case 1:
		return stream.ID{MS: id.MS, Seq: id.Seq + 1<<50}
	}
	if r.IntN(2) == 0 && id.Seq < 1<<50 {
		return stream.ID{MS: id.MS + 1}
	}
	return stream.ID{MS: id.MS, Seq: id.Seq + 1}
}

// relink restarts s, trims some entries, and gives the others new keys.
func relink(s *State, r *rand.Rand, want *[]stream.ID) {
	s.Restart()
	s.SetTrackFrom(stream.ID{}, false)
	to := r.IntN(len(*want)/4 + 1)
	s.Sweep((*want)[to], (*want)[to], 1)
	*want = (*want)[to+1:]
	for range *want {
		s.Link(Key(2 + r.IntN(50)))
	}
}

func checkUnread(t *testing.T, s *State, want []stream.ID) {
	t.Helper()
	if err := s.Check(allHeld); err != nil {
		t.Fatal(err)
	}
	var got []stream.ID
	s.unread.each(func(id stream.ID, _ keyNumber) { got = append(got, id) })
	if !slices.Equal(got, want) {
		t.Fatalf("%d entries, want %d others", len(got), len(want))
	}
	for i, id := range want {
		if !s.Unread(id) || i%50 == 0 && s.CountAbove(id) != int64(len(want)-1-i) {
			t.Fatalf("%v is not found, or %d entries are above it", id, s.CountAbove(id))
		}
	}
}

func liveBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestMemory: an unread entry takes at most 24 bytes, and a key 100. SizeBytes tells about the
// truth.
func TestMemory(t *testing.T) {
	const n = 200_000
	deliver := func(s *State, count int) {
		for range count {
			c, _ := s.Next()
			s.Deliver(c, 0, false)
		}
	}
	for _, c := range []struct {
		name      string
		rules     policy.Flow
		keyOf     func(i uint64) uint64
		delivered int
		most      int64 // bytes for each of what is left
		left      int64
	}{
		{"entry", turns, func(i uint64) uint64 { return i % 2 * (i % 100) }, 0, 5, n},
		{"entry among delivered ones", turns, func(i uint64) uint64 { return i % 2 * (i % 100) }, n / 2, 10, n / 2},
		{"key with its entry", turns, func(i uint64) uint64 { return i }, 0, 100 + 17, n},
		{
			"key with a rate",
			policy.Flow{KeyField: "k", KeyRate: policy.Limit{N: 5, PerMS: 1000}},
			func(i uint64) uint64 { return i },
			n,
			100,
			n,
		},
	} {
		before, s := liveBytes(), newState(c.rules)
		for i := range uint64(n) {
			s.Add(stream.ID{MS: 1 + i/100, Seq: i % 100}, Key(c.keyOf(i)*0x9E3779B97F4A7C15|2))
		}
		deliver(s, c.delivered)
		real := liveBytes() - before
		t.Logf("%s: %.1f bytes, estimated %.1f", c.name, float64(real)/float64(c.left), float64(s.SizeBytes())/float64(c.left))
		if size := s.SizeBytes(); real > c.most*c.left || size < real*4/5 || size > real*5/4 {
			t.Errorf("%s: %d bytes for %d, estimated %d", c.name, real, c.left, size)
		}
	}
}

// TestKeyTable: the table finds its keys while it grows and shrinks, and frees its pages.
func TestKeyTable(t *testing.T) {
	var table keyTable
	r, want := rand.New(rand.NewPCG(1, 2)), map[Key]keyNumber{}
	const n = 20_000
	for key := range Key(n) {
		want[key], _ = table.add(key)
	}
	image, full := table, table.sizeBytes()
	table = image.copy()
	for _, key := range r.Perm(n) {
		if got := table.find(Key(key)); got != want[Key(key)] {
			t.Fatalf("key %d has number %d, want %d", key, got, want[Key(key)])
		}
		table.remove(want[Key(key)])
		if table.find(Key(key)) != 0 || image.find(Key(key)) != want[Key(key)] {
			t.Fatalf("key %d was not removed from the copy alone", key)
		}
	}
	if table.sizeBytes() > full/10 {
		t.Errorf("%d bytes are left of %d", table.sizeBytes(), full)
	}
}

// TestEmptyKeyTable: a drained group keeps one page at most, because a server may have thousands.
func TestEmptyKeyTable(t *testing.T) {
	var table keyTable
	for _, keys := range []Key{pageKeys, pageKeys + 1, 1000, 20_000} {
		for key := range keys {
			table.add(key)
		}
		for key := range keys {
			table.remove(table.find(key))
		}
		if size := table.sizeBytes(); size > 2*keyPageBytes {
			t.Errorf("%d keys leave %d bytes", keys, size)
		}
	}
}

// TestWindow: no period has more deliveries than the rate allows, and at most 1 % of the rate is
// given away.
func TestWindow(t *testing.T) {
	rate := policy.Limit{N: 1000, PerMS: 1000}
	s := newState(policy.Flow{Rate: rate})
	var times []int64
	for nowMS := int64(1003); nowMS < 101_003; nowMS++ {
		s.Wake(nowMS, 1)
		for i := 0; i < 50 && s.HasRoom(); i++ {
			s.Count(stream.ID{}, nowMS)
			times = append(times, nowMS)
		}
	}
	for i := int(rate.N); i < len(times); i++ {
		if times[i]-times[i-int(rate.N)] <= rate.PerMS {
			t.Fatalf("more than %d deliveries up to %d", rate.N, times[i])
		}
	}
	if len(times) < 99_000 {
		t.Errorf("%d deliveries in 100 s", len(times))
	}
}

// TestClockSetBack: deliveries that lie ahead of the clock count as made now.
func TestClockSetBack(t *testing.T) {
	s := newState(policy.Flow{Rate: policy.Limit{N: 1, PerMS: 50}})
	s.Count(stream.ID{}, 1_000_000)
	s.Wake(1000, 1)
	if s.HasRoom() || s.Due() != 1050 || s.RateWaitMS(NoKey, 1010) != 40 {
		t.Errorf("room %v, due at %d", s.HasRoom(), s.Due())
	}
}

// TestTurnsBeginAnew: the counter of turns never overflows.
func TestTurnsBeginAnew(t *testing.T) {
	s := newState(turns)
	s.ticks = maxTicks
	s.Add(stream.ID{MS: 1}, 7)
	if !s.NeedsWake(0) {
		t.Fatal("nothing to do")
	}
	s.Wake(0, 1)
	if _, unlinked := s.Unlinked(); !unlinked || s.ticks != 0 {
		t.Errorf("%d ticks", s.ticks)
	}
}

func TestKeysNeverChange(t *testing.T) {
	if got := KeyOf([]byte("tenant")); got != 0x9fcbf6c95446b4a4 {
		t.Errorf("%#x", uint64(got))
	}
}

// FuzzDecode: a state that Decode accepts is encoded as it came, and can be worked off.
func FuzzDecode(f *testing.F) {
	s := newState(policy.Flow{KeyField: "k", Turns: true, KeyRate: policy.Limit{N: 2, PerMS: 50}})
	for i := range uint64(6) {
		s.Add(stream.ID{MS: 1 + i/2, Seq: i}, Key(i%3))
	}
	c, _ := s.Next()
	s.Deliver(c, 5, true)
	f.Add(encoded(s))
	f.Fuzz(func(t *testing.T, src []byte) {
		s, rest, err := Decode(src, allHeld)
		if err != nil {
			return
		}
		if got := encoded(s); !bytes.Equal(got, src[:len(src)-len(rest)]) {
			t.Fatalf("%x became %x", src, got)
		}
		s.Wake(1000, 100)
		for c, ok := s.Next(); ok; c, ok = s.Next() {
			s.Deliver(c, 1000, true)
			s.Forget(c.ID)
		}
		s.Sweep(stream.MaxID, stream.MaxID, len(src))
	})
}

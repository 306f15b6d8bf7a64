package fieldmap

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/internal/btrees"
)

// model is a simple hash, made of a slice.
type model struct {
	all    []element
	large  bool
	timed  bool
	limits Limits
}

func (m *model) find(field []byte) int {
	return slices.IndexFunc(m.all, func(e element) bool { return bytes.Equal(e.field, field) })
}

func (m *model) set(field, value []byte, keep bool) {
	if max(len(field), len(value)) > m.limits.Bytes {
		m.large = true
	}
	e := element{field: field, value: value}
	i := m.find(field)
	switch {
	case i < 0:
		m.all = append(m.all, e)
	case m.all[i].deadlineMS != 0 && !keep:
		m.all = append(slices.Delete(m.all, i, i+1), e)
	default:
		m.all[i].value = value
	}
	if len(m.all) > m.limits.Entries {
		m.large = true
	}
}

func (m *model) setDeadline(i int, ms int64) {
	m.timed = m.timed || ms != 0
	if !m.timed {
		return
	}
	e := m.all[i]
	e.deadlineMS = ms
	m.all = slices.Delete(m.all, i, i+1)
	at := len(m.all)
	if ms != 0 {
		if i := slices.IndexFunc(m.all, func(e element) bool { return e.deadlineMS == 0 || e.deadlineMS >= ms }); i >= 0 {
			at = i
		}
	}
	m.all = slices.Insert(m.all, at, e)
}

// sorted returns the elements in the order that a hash has.
func (m *model) sorted() []element {
	all := slices.Clone(m.all)
	if m.large {
		slices.SortFunc(all, func(a, b element) int {
			if (sortKey{xxh3.Hash(a.field), a.field}).less(sortKey{xxh3.Hash(b.field), b.field}) {
				return -1
			}
			return 1
		})
	}
	return all
}

func (m *model) encoding() string {
	switch {
	case m.large:
		return "hashtable"
	case m.timed:
		return "listpackex"
	}
	return "listpack"
}

// compare returns an error if t does not have the wanted elements.
func compare(t *T, want []element, encoding string) error {
	if t.Len() != len(want) || t.Encoding() != encoding {
		return fmt.Errorf("%d elements, %s; want %d, %s", t.Len(), t.Encoding(), len(want), encoding)
	}
	c, soonest := t.Cursor(), int64(0)
	for i, w := range want {
		if !c.Next() || !bytes.Equal(c.Field(), w.field) || !bytes.Equal(c.Value(), w.value) || c.DeadlineMS() != w.deadlineMS {
			return fmt.Errorf("element %d is %q %.20q %d, want %q %.20q %d",
				i, c.Field(), c.Value(), c.DeadlineMS(), w.field, w.value, w.deadlineMS)
		}
		if value, ms, found := t.Get(w.field); !found || !bytes.Equal(value, w.value) || ms != w.deadlineMS {
			return fmt.Errorf("Get of %q: %v", w.field, found)
		}
		if w.deadlineMS != 0 && (soonest == 0 || w.deadlineMS < soonest) {
			soonest = w.deadlineMS
		}
	}
	if c.Next() {
		return fmt.Errorf("an element behind the last")
	}
	if t.NextDue() != soonest {
		return fmt.Errorf("due at %d, want %d", t.NextDue(), soonest)
	}
	return checkSize(t)
}

// checkSize returns an error if t's running count of memory is wrong.
func checkSize(t *T) error {
	if t.large == nil {
		return nil
	}
	n, due := int64(0), 0
	btrees.Of(t.large.blocks).Scan(func(s slot) bool {
		n += s.b.size()
		if s.b.dueMS != 0 {
			due++
		}
		return true
	})
	if n != t.large.bytes {
		return fmt.Errorf("%d bytes accounted, %d there", t.large.bytes, n)
	}
	if t.large.due != nil && btrees.Of(t.large.due).Len() != due {
		return fmt.Errorf("%d blocks listed as due, %d are", btrees.Of(t.large.due).Len(), due)
	}
	return nil
}

func encode(t testing.TB, h *T) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := h.EncodeTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestAgainstModel makes random changes and compares with a model. Images must stay as they were,
// and copies must change independently.
func TestAgainstModel(t *testing.T) {
	defer func(usual int64) { roomyBytes = usual }(roomyBytes)
	for seed := range uint64(12) {
		roomyBytes = int64(seed%2) << 20
		r := rand.New(rand.NewPCG(seed, 1))
		m := model{limits: Limits{Entries: []int{8, 40, 500}[seed%3], Bytes: 300}}
		fields := []int{12, 60, 900}[seed%3]
		h := New()
		type image struct {
			t        *T
			want     []element
			encoding string
		}
		var images []image
		for step := range 6000 {
			field := fmt.Appendf(nil, "f%d", r.IntN(fields))
			switch r.IntN(10) {
			case 0, 1, 2, 3:
				value := bytes.Repeat([]byte{byte('a' + r.IntN(26))}, []int{0, 1, 9, 130, 299}[r.IntN(5)])
				if r.IntN(30) == 0 && step > 3000 {
					value = bytes.Repeat([]byte{byte('a' + r.IntN(26))}, 20000)
				}
				keep := r.IntN(2) == 0
				created, taken := false, false
				if len(value) > m.limits.Bytes && !keep && r.IntN(2) == 0 {
					other := New()
					other.Set(field, value, false, m.limits)
					created, taken = h.Take(other, field, len(value))
				}
				if !taken {
					created = h.Set(field, value, keep, m.limits)
				}
				if created != (m.find(field) < 0) {
					t.Fatalf("Set of %q: %v", field, created)
				}
				m.set(field, value, keep)
			case 4, 5:
				i := m.find(field)
				if h.Delete(field) != (i >= 0) {
					t.Fatalf("Delete of %q", field)
				}
				if i >= 0 {
					m.all = slices.Delete(m.all, i, i+1)
				}
			case 6, 7:
				ms := int64(r.IntN(300)) * int64(r.IntN(2))
				if i := m.find(field); i >= 0 && seed%4 != 0 {
					h.SetDeadline(field, ms)
					m.setDeadline(i, ms)
				}
			case 8:
				if r.IntN(20) == 0 {
					now := int64(r.IntN(100))
					due := 0
					m.all = slices.DeleteFunc(m.all, func(e element) bool {
						if e.due(now) {
							due++
							return true
						}
						return false
					})
					if n := h.Due(now, 1<<30); n != due {
						t.Fatalf("%d due, want %d", n, due)
					}
					n := 0
					for d := 1; d > 0; n += d {
						d = h.Expire(now, 3, nil)
					}
					if n != due {
						t.Fatalf("%d expired, want %d", n, due)
					}
				}
			default:
				if r.IntN(30) == 0 {
					images = append(images, image{h.Freeze(), m.sorted(), m.encoding()})
				}
				if r.IntN(100) == 0 {
					before := h
					h = h.Clone()
					before.Set([]byte("only there"), nil, false, m.limits)
				}
			}
			if step%50 == 0 {
				if err := compare(h, m.sorted(), m.encoding()); err != nil {
					t.Fatalf("seed %d step %d: %v", seed, step, err)
				}
			}
		}
		for i, x := range images {
			if err := compare(x.t, x.want, x.encoding); err != nil {
				t.Fatalf("seed %d, image %d: %v", seed, i, err)
			}
			data := encode(t, x.t)
			back, err := DecodeFrom(iotest.OneByteReader(bytes.NewReader(data)))
			if err != nil {
				t.Fatalf("seed %d, image %d: %v", seed, i, err)
			}
			if err := compare(back, x.want, x.encoding); err != nil {
				t.Fatalf("seed %d, image %d restored: %v", seed, i, err)
			}
			if !bytes.Equal(encode(t, back), data) {
				t.Fatalf("seed %d, image %d: other bytes after restoring", seed, i)
			}
		}
	}
}

// TestLongValuesStay: a long value is not copied when another hash takes it over, nor when other
// fields are added, changed or removed.
func TestLongValuesStay(t *testing.T) {
	long := bytes.Repeat([]byte("long"), 2<<20)
	h, limits := New(), Limits{Entries: 4, Bytes: 64}
	for i := range 3 {
		field := fmt.Appendf(nil, "long%d", i)
		other := New()
		other.Set(field, long, false, limits)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if created, ok := h.Take(other, field, len(long)); !created || !ok {
			t.Fatalf("Take: %v, %v", created, ok)
		}
		image := h.Freeze()
		for j := range 300 {
			h.Set(fmt.Appendf(nil, "%d", j), fmt.Appendf(nil, "value %d of %d", j, i), false, limits)
			if j%3 == i {
				h.Delete(fmt.Appendf(nil, "%d", j))
			}
		}
		h.Delete(field)
		h.Set(field, []byte("short"), false, limits)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > 1<<20 {
			t.Errorf("%d bytes were copied", took)
		}
		if value, _, _ := image.Get(field); !bytes.Equal(value, long) {
			t.Errorf("%d bytes are in the image", len(value))
		}
	}
}

// TestLongValuesFallDue gives long values, which have blocks of their own, deadlines, and lets them
// lose these or expire.
func TestLongValuesFallDue(t *testing.T) {
	for set := range 20 {
		h, limits := New(), Limits{Entries: 1, Bytes: 8}
		field := func(i int) []byte { return fmt.Appendf(nil, "%d of %d", i, set) }
		for i := range 20 {
			h.Set(field(i), make([]byte, 20000), false, limits)
			h.SetDeadline(field(i), int64(i%2)*10)
		}
		for i := 1; i < 12; i += 2 {
			h.Delete(field(i))
		}
		if n := h.Expire(10, 100, nil); n != 4 || h.Len() != 10 {
			t.Fatalf("%d expired, %d left", n, h.Len())
		}
		if err := checkSize(h); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFieldsWithOneHash uses fields that somebody chose so that all have the same hash. They must
// be found, split, removed and restored like others.
func TestFieldsWithOneHash(t *testing.T) {
	m := model{limits: Limits{Entries: 1, Bytes: 64}}
	h := New()
	for i := range 1000 {
		field := make([]byte, 32)
		// XXH3 multiplies the next 8 bytes by the difference between these and a constant. Here the
		// difference is 0, so the next 8 bytes do not change the hash.
		copy(field, "\xb8\xfe\x6c\x39\x23\xa4\x4b\xbe")
		copy(field[8:], fmt.Sprint(i))
		if i > 0 && xxh3.Hash(field) != xxh3.Hash(m.all[0].field) {
			t.Fatal("the hashes differ")
		}
		h.Set(field, nil, false, m.limits)
		m.set(field, nil, false)
	}
	for len(m.all) > 0 {
		if err := compare(h, m.sorted(), "hashtable"); err != nil {
			t.Fatal(err)
		}
		back, err := DecodeFrom(bytes.NewReader(encode(t, h)))
		if err == nil {
			err = compare(back, m.sorted(), "hashtable")
		}
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		if h.Scan(0, 1, func(*Cursor) { n++ }) != 0 || n != h.Len() {
			t.Fatalf("%d of %d visited", n, h.Len())
		}
		for _, e := range m.all[:100] {
			h.Delete(e.field)
		}
		m.all = m.all[100:]
	}
}

// TestScan changes the hash between the steps of a scan. Elements that stay must be visited once.
func TestScan(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	h, limits := New(), Limits{Entries: 10, Bytes: 64}
	for i := range 3000 {
		h.Set(fmt.Appendf(nil, "stays%d", i), nil, false, limits)
	}
	seen := map[string]int{}
	for cursor, first := uint64(0), true; first || cursor != 0; first = false {
		n := 0
		cursor = h.Scan(cursor, 10, func(c *Cursor) {
			seen[string(c.Field())]++
			n++
		})
		if n < 10 && cursor != 0 || n > 12 || cursor >= 1<<53 {
			t.Fatalf("%d elements in one call, cursor %d", n, cursor)
		}
		for range 20 {
			field := fmt.Appendf(nil, "comes%d", r.IntN(3000))
			if !h.Delete(field) {
				h.Set(field, nil, false, limits)
			}
		}
	}
	for i := range 3000 {
		if n := seen[fmt.Sprint("stays", i)]; n != 1 {
			t.Fatalf("stays%d was visited %d times", i, n)
		}
	}
	if h.Scan(1<<63, 10, func(*Cursor) { t.Error("an element behind the last cursor") }) != 0 {
		t.Error("a cursor that never was goes on")
	}
}

// TestPlaces: each element is in exactly one place.
func TestPlaces(t *testing.T) {
	for _, entries := range []int{0, 5, 300} {
		h := New()
		for i := range entries {
			h.Set(fmt.Appendf(nil, "%d", i), fmt.Appendf(nil, "value %d", i), false, Limits{Entries: 100, Bytes: 64})
		}
		seen := map[string]string{}
		for place := range h.Places() {
			if field, value, found := h.At(place); found {
				seen[string(field)] = string(value)
			}
		}
		for i := range entries {
			if got := seen[fmt.Sprint(i)]; got != fmt.Sprint("value ", i) {
				t.Errorf("%d of %d has %q", i, entries, got)
			}
		}
		if len(seen) != entries || h.Places() > 4*entries {
			t.Errorf("%d elements in %d places, want %d", len(seen), h.Places(), entries)
		}
	}
}

// FuzzDecode decodes damaged bytes. An accepted hash must be encoded to the same bytes.
func FuzzDecode(f *testing.F) {
	for _, n := range []int{0, 1, 3, 40, 100} {
		h := New()
		for i := range n {
			h.Set(fmt.Appendf(nil, "%d", i), make([]byte, i), false, Limits{Entries: 50, Bytes: 64})
			f.Add(encode(f, h))
			if i%3 == 0 {
				h.SetDeadline(fmt.Appendf(nil, "%d", i), int64(1000-i))
			}
		}
		f.Add(encode(f, h))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r := bytes.NewReader(data)
		h, err := DecodeFrom(r)
		if err != nil {
			return
		}
		if again := encode(t, h); !bytes.Equal(again, data[:len(data)-r.Len()]) {
			t.Fatalf("%x became %x", data, again)
		}
		n := 0
		for c := h.Cursor(); c.Next(); n++ {
			if _, ms, found := h.Get(c.Field()); !found || ms != c.DeadlineMS() {
				t.Fatalf("%q is not found", c.Field())
			}
		}
		if n != h.Len() {
			t.Fatalf("%d elements, %d counted", n, h.Len())
		}
	})
}

func BenchmarkSet(b *testing.B) {
	for _, n := range []int{20, 1 << 20} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h, limits := New(), Limits{Entries: 512, Bytes: 64}
			r := rand.New(rand.NewPCG(1, 1))
			var field []byte
			b.ReportAllocs()
			for range b.N {
				field = fmt.Appendf(field[:0], "field:%08d", r.IntN(n))
				h.Set(field, []byte("0123456789"), false, limits)
			}
			b.ReportMetric(float64(h.SizeBytes())/float64(h.Len()), "B/element")
		})
	}
}

func BenchmarkGet(b *testing.B) {
	for _, n := range []int{20, 1 << 20} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h, limits := New(), Limits{Entries: 512, Bytes: 64}
			for i := range n {
				h.Set(fmt.Appendf(nil, "field:%08d", i), []byte("0123456789"), false, limits)
			}
			r := rand.New(rand.NewPCG(1, 1))
			var field []byte
			b.ResetTimer()
			b.ReportAllocs()
			for range b.N {
				field = fmt.Appendf(field[:0], "field:%08d", r.IntN(n))
				if _, _, found := h.Get(field); !found {
					b.Fatal("not found")
				}
			}
		})
	}
}

// TestLargeHashesFillTheirBlocks: a hash that has grown takes little more than its elements.
func TestLargeHashesFillTheirBlocks(t *testing.T) {
	h, want := New(), []element(nil)
	for i := range 100_000 {
		text := fmt.Appendf(nil, "%016d", i)
		h.Set(text, text, false, Limits{})
		want = append(want, element{field: text, value: text})
	}
	if err := compare(h, (&model{all: want, large: true}).sorted(), "hashtable"); err != nil {
		t.Fatal(err)
	}
	if each := h.SizeBytes() / int64(h.Len()); each > 56 {
		t.Errorf("an element of 32 bytes takes %d", each)
	}
}

package stream

import (
	"errors"
	"fmt"
	"testing"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/totals"
)

func nameNumber(i uint64) Name { return NameOf(fmt.Appendf(nil, "document-%07d", i)) }

// withTerms returns a stream of the entries 1-0 to n-0.
func withTerms(t testing.TB, n uint64, terms func(i uint64) Terms) *Stream {
	s := New()
	for i := uint64(1); i <= n; i++ {
		if err := s.Append(ID{i, 0}, pair("f", "v"), Limits{NodeMaxEntries: 100}); err != nil {
			t.Fatal(err)
		}
		s.SetTerms(ID{i, 0}, terms(i))
	}
	return s
}

func TestTermsMemory(t *testing.T) {
	const n = 50_000
	for most, terms := range map[int64]func(uint64) Terms{
		24: func(i uint64) Terms { return Terms{DeadlineMS: int64(1 + i*7919%n)} },
		80: func(i uint64) Terms { return Terms{Name: nameNumber(i)} },
	} {
		s := withTerms(t, n, terms)
		if size := s.terms().sizeBytes(); size > most*n {
			t.Errorf("%d bytes for an entry, want at most %d", size/n, most)
		}
		s.Trim(Trim{})
		for s.SweepNames(1000) > 0 {
		}
		if size := s.terms().sizeBytes(); s.terms().len() > 0 || size > 16<<10 {
			t.Errorf("%d bytes are left without entries", size)
		}
	}
}

// TestManyNamesAreFreeAtOnce: the names are free before their memory is, also after a restart.
func TestManyNamesAreFreeAtOnce(t *testing.T) {
	const n = 10 * sweptAtOnce
	s := withTerms(t, n, func(i uint64) Terms { return Terms{Name: nameNumber(i)} })
	s.FreeNamesUpTo(ID{n - 1, 0})
	s, _, err := Decode(s.Encode(nil))
	if err != nil || s.terms().len() != n-sweptAtOnce {
		t.Fatalf("%v; %d names are left", err, s.terms().len())
	}
	if _, held := s.Holder(nameNumber(n - 1)); held {
		t.Error("a name is not free")
	}
	s.FreeName(ID{n, 0})
	s.SetTerms(ID{n, 0}, Terms{Name: nameNumber(n - 1)})
	s.SweepNames(n)
	if h, _ := s.Holder(nameNumber(n - 1)); h.ID != (ID{n, 0}) || s.terms().len() != 1 || s.SweepsNames() {
		t.Errorf("after the sweep, %v has the name, and %d are left", h.ID, s.terms().len())
	}
}

// withAllFields returns a stream that has every tagged field.
func withAllFields(t testing.TB) *Stream {
	s := withTerms(t, 2, func(i uint64) Terms {
		return [...]Terms{1: {}, 2: {DeadlineMS: 5000, Name: nameNumber(1), SinceMS: 2}}[i]
	})
	s.KeepExpired(ID{1, 0})
	s.SetAgedFrom(ID{2, 0})
	*s.Counters() = Counters{Expired: 1, Replaced: 2, Deduplicated: 3, Missed: 4, Filtered: 5, LostResults: 6}
	total, _ := totals.New("sums", totals.Spec{WindowMS: 20, EveryMS: 10, By: "f", Sum: "n", Max: "n", Filter: ".n", To: "out"}, 1)
	total.Add(&totals.Reader{}, &field.List{[]byte("f"), []byte("v"), []byte("n"), []byte("1.50")}, 2)
	s.PutTotal(total)
	s.BeginHistory(1)
	s.History().Append(&Record{MS: 2, Event: Delivered, ID: ID{2, 0}, Group: []byte("g"), Consumer: []byte("c"), Deliveries: 1})
	s.SetDelayedTerms(delay(t, s, 2000, pair("a", "b"), ""), Terms{DeadlineMS: 6000, Name: nameNumber(2), SinceMS: 3})
	s.PutSchedule(&Schedule{Name: "report", Timing: Timing{Cron: "0 9 * * *", Zone: "UTC", UntilMS: 9000, NoOverlap: true},
		Next: delay(t, s, 3000, pair("c", "d"), ""), LastMS: 1, LastID: ID{1, 0}, Missed: 4})
	return s
}

func TestLaterFieldIsRefused(t *testing.T) {
	src := withAllFields(t).Encode(nil)
	src[len(src)-1] = lastTag + 1
	if _, _, err := Decode(resum(src)); !errors.Is(err, ErrNewer) {
		t.Errorf("got %v", err)
	}
}

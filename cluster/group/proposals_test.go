package group

import (
	"errors"
	"testing"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// fates asserts what is known of the sequence numbers from 1 on: '.' open, 'd' done, 'r' refused, '?' in doubt.
func fates(t *testing.T, l *proposals, want string) {
	t.Helper()
	got := make([]byte, len(want))
	for i := range got {
		switch settled, err := l.fate(uint64(i + 1)); {
		case !settled:
			got[i] = '.'
		case err == nil:
			got[i] = 'd'
		case errors.Is(err, journal.ErrRefused):
			got[i] = 'r'
		case errors.Is(err, journal.ErrInDoubt):
			got[i] = '?'
		}
	}
	if string(got) != want {
		t.Errorf("fates %s, want %s", got, want)
	}
}

// add appends a frame.
func add(l *proposals, ops string) uint64 {
	return l.append(append(make([]byte, store.EntryHeader), ops...))
}

func takeOne(t *testing.T, l *proposals) store.Entry {
	t.Helper()
	e, ok := l.take(7)
	if !ok {
		t.Fatal("nothing to propose")
	}
	return e
}

func TestLedgerInOrder(t *testing.T) {
	woken := 0
	l := newProposals(func() { woken++ })
	l.limit = 5
	start := l.start()
	add(l, "aa")  // 2
	add(l, "bbb") // 3
	l.confirm()   // 4
	add(l, "cccc")
	fates(t, l, "d....")
	e := takeOne(t, l)
	if e.Prev != start || e.Last != 3 || string(e.Ops[store.EntryHeader:]) != "aabbb" {
		t.Errorf("entry %+v", e)
	}
	if next := takeOne(t, l); next.Prev != 3 || next.Last != 5 || string(next.Ops[store.EntryHeader:]) != "cccc" {
		t.Errorf("entry %+v", next)
	}
	if _, ok := l.take(7); ok || l.queued.Load() != 0 {
		t.Errorf("something is left, %d bytes", l.queued.Load())
	}
	l.confirmed(4)
	fates(t, l, "d....") // what is confirmed waits for what it saw
	l.done(3)
	fates(t, l, "dddd.")
	l.done(5)
	fates(t, l, "ddddd")
	if woken != 2 || l.unclean() {
		t.Errorf("woken %d times, unclean %v", woken, l.unclean())
	}
}

// TestLedgerStart: a leader's term does not begin before what waits was given to Raft: that would go back behind its beginning.
func TestLedgerStart(t *testing.T) {
	l := newProposals(func() {})
	l.start()
	add(l, "waits")
	if seq := l.start(); seq != 0 {
		t.Errorf("began at %d with a frame that waits", seq)
	}
	if e := takeOne(t, l); e.Prev != 1 || e.Last != 2 {
		t.Errorf("entry from %d to %d", e.Prev, e.Last)
	}
	if seq := l.start(); seq != 3 {
		t.Errorf("began at %d", seq)
	}
}

// TestLedgerLoss: with a frame that is lost goes everything that saw it, also what was confirmed already.
func TestLedgerLoss(t *testing.T) {
	l := newProposals(func() {})
	add(l, "sent")
	takeOne(t, l)
	l.confirm()
	add(l, "never sent")
	l.confirm()
	l.confirmed(4)
	l.cut()
	fates(t, l, "....")
	if l.mustRebuild() {
		t.Error("spoilt while the fate of what was sent is open")
	}
	l.done(1)
	fates(t, l, "ddrr")
	if !l.mustRebuild() || l.queued.Load() != 0 {
		t.Errorf("spoilt %v, %d bytes wait", l.mustRebuild(), l.queued.Load())
	}
	l.clean()
	if l.unclean() {
		t.Error("unclean")
	}
	add(l, "x")
	l.confirm()
	l.confirmed(6)
	l.lose(5)
	fates(t, l, "ddrrrr")
}

// TestLedgerDoubt: what is in doubt stays open; a reply that has left is not taken back.
func TestLedgerDoubt(t *testing.T) {
	for _, comes := range []bool{false, true} {
		l := newProposals(func() {})
		add(l, "x")
		l.confirm()
		add(l, "y")
		takeOne(t, l)
		l.confirmed(2)
		l.cut()
		l.doubt(l.last())
		fates(t, l, "???")
		if !l.unclean() || l.mustRebuild() {
			t.Errorf("unclean %v, spoilt %v", l.unclean(), l.mustRebuild())
		}
		if comes {
			l.done(3)
		} else {
			l.lose(3)
		}
		fates(t, l, "???")
		if l.unclean() == comes {
			t.Errorf("comes %v, unclean %v", comes, l.unclean())
		}
		l.clean()
		add(l, "z")
		takeOne(t, l)
		l.done(4)
		fates(t, l, "???d")
	}
}

// TestLedgerMark: await ends an entry, and tells whether all before it was done.
func TestLedgerMark(t *testing.T) {
	l := newProposals(func() {})
	if m, open := l.await(); open != 0 || !<-m.done {
		t.Errorf("nothing is open: %d", open)
	}
	add(l, "a")
	l.confirm()
	m, open := l.await()
	add(l, "b")
	if e := takeOne(t, l); open != 1 || e.Last != 1 {
		t.Errorf("open %d, entry to %d", open, e.Last)
	}
	takeOne(t, l)
	select {
	case <-m.done:
		t.Error("told too early")
	default:
	}
	l.done(1)
	if !<-m.done {
		t.Error("it was done")
	}
	m, _ = l.await()
	l.lose(3)
	if <-m.done {
		t.Error("it was lost")
	}
	if m, _ = l.await(); <-m.done {
		t.Error("the state holds what was lost")
	}
}

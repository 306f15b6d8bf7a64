// Package grouptest is a shard for tests of groups and nodes: its state is a list of words.
package grouptest

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/internal/journal"
)

// Host is a journal.Host whose state is a list of words. The test that opens its group sets Group
// before anything is written.
type Host struct {
	Group *group.Group

	mu        sync.Mutex
	words     []string
	leads     bool
	beganWith []string      // copy of words from when the host last began to lead
	settled   chan struct{} // closed and replaced when more writes or reads are settled
	Hold      chan struct{} // if not nil, no further entries are applied until it is closed
}

// NewHost returns a host without words.
func NewHost() *Host { return &Host{settled: make(chan struct{})} }

// Commit implements journal.Host.
func (h *Host) Commit(ops []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.words = append(h.words, strings.Fields(string(ops))...)
	return nil
}

// Lead implements journal.Host.
func (h *Host) Lead(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leads = on
	if on {
		h.beganWith = slices.Clone(h.words)
	}
}

// BeganWith returns the words that the host had when it last began to lead.
func (h *Host) BeganWith() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.beganWith
}

// Freeze implements journal.Host.
func (h *Host) Freeze(now func()) (journal.Image, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now()
	return image(slices.Clone(h.words)), nil
}

// Restore implements journal.Host.
func (h *Host) Restore(load func(journal.State) error) error {
	next := &state{}
	if load != nil {
		if err := load(next); err != nil {
			return err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.words = next.words
	return nil
}

// Wake is the function to pass as Settled in the options of the group or the node.
func (h *Host) Wake() {
	if h.Hold != nil {
		<-h.Hold
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.settled)
	h.settled = make(chan struct{})
}

// Next returns a channel that is closed when more writes or reads are settled.
func (h *Host) Next() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.settled
}

// Leads reports whether the host leads, and so accepts writes.
func (h *Host) Leads() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.leads
}

// Forget empties the host, as if it were new.
func (h *Host) Forget() { h.words = nil }

// Words returns the state, including words that are not committed yet.
func (h *Host) Words() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.words)
}

// ErrNotLeader says that another host has to be asked.
var ErrNotLeader = errors.New("not the leader")

// Write appends a word and waits for the outcome.
func (h *Host) Write(word string) error {
	h.mu.Lock()
	if !h.leads {
		h.mu.Unlock()
		return ErrNotLeader
	}
	h.words = append(h.words, word)
	index, err := h.Group.Append(append(make([]byte, aof.HeaderSize), word+" "...))
	h.mu.Unlock()
	if err != nil {
		return err
	}
	return h.fate(index)
}

// Read returns the last words. It waits until they are committed, because a client must not see
// them earlier.
func (h *Host) Read(limit int) ([]string, error) {
	h.mu.Lock()
	if !h.leads {
		h.mu.Unlock()
		return nil, ErrNotLeader
	}
	words := slices.Clone(h.words[max(0, len(h.words)-limit):])
	index := h.Group.Confirm()
	h.mu.Unlock()
	return words, h.fate(index)
}

func (h *Host) fate(index uint64) error {
	for {
		settled := h.Next()
		if ok, fate := h.Group.Settled(index); ok {
			return fate
		}
		<-settled
	}
}

type state struct{ words []string }

func (s *state) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	s.words = strings.Fields(string(b))
	return err
}

func (s *state) Commit(ops []byte) error {
	s.words = append(s.words, strings.Fields(string(ops))...)
	return nil
}

type image []string

func (i image) Write(w io.Writer) error {
	_, err := io.WriteString(w, strings.Join(i, " "))
	return err
}

func (image) Release() {}

// Put writes a word, waits until it is committed, and returns the sequence number of its frame.
func (h *Host) Put(t *testing.T, word string) uint64 {
	t.Helper()
	h.mu.Lock()
	h.words = append(h.words, word)
	index, err := h.Group.Append(append(make([]byte, aof.HeaderSize), word+" "...))
	h.mu.Unlock()
	if err == nil {
		err = h.fate(index)
	}
	if err != nil {
		t.Fatal(err)
	}
	return index
}

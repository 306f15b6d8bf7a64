package cluster

import (
	"testing"
	"time"
)

// TestHeir: the leader is replaced only if a majority of all voters say that it is gone. Among
// these voters, the one with the newest log is its successor.
func TestHeir(t *testing.T) {
	gone := func(term, index uint64) absence { return absence{Gone: true, LastTerm: term, LastIndex: index} }
	for i, c := range []struct {
		voters string
		said   map[string]absence
		heir   string // the node that is to become the leader; "": none
	}{
		{"abc", map[string]absence{"b": gone(2, 9), "c": gone(2, 9)}, "b"},
		{"abc", map[string]absence{"b": gone(2, 9), "c": gone(2, 10)}, "c"},
		{"abc", map[string]absence{"b": gone(3, 1), "c": gone(2, 10)}, "b"},
		{"abc", map[string]absence{"b": gone(2, 9)}, ""},
		{"abc", map[string]absence{"b": gone(2, 9), "c": {LastTerm: 2, LastIndex: 9}}, ""},
		{"abc", map[string]absence{"b": gone(2, 9), "a": gone(2, 9)}, ""}, // the leader never counts as gone
		{"abc", map[string]absence{"b": gone(2, 9), "x": gone(2, 9)}, ""}, // x has no vote
		{"ab", map[string]absence{"b": gone(2, 9)}, ""},
		{"abcde", map[string]absence{"b": gone(2, 9), "c": gone(2, 9)}, ""},
		{"abcde", map[string]absence{"d": gone(2, 9), "c": gone(2, 9), "e": gone(1, 20)}, "c"},
		{"abc", map[string]absence{"b": {Gone: true}, "c": {Gone: true, Preferred: true}}, "c"},
		{"abc", map[string]absence{"b": gone(2, 9), "c": {Gone: true, Preferred: true}}, "b"},
		{"abcd", map[string]absence{"b": gone(2, 9), "c": gone(2, 9)}, ""},
		{"abc", map[string]absence{"b": gone(2, 9), "c": {Gone: true, Ready: true, LastTerm: 2, LastIndex: 9}}, "c"},
		{"abc", map[string]absence{"b": gone(2, 10), "c": {Gone: true, Ready: true, LastTerm: 2, LastIndex: 9}}, "b"},
		{"abcd", map[string]absence{"b": gone(2, 9), "c": gone(2, 9), "d": gone(2, 9)}, "b"},
	} {
		var voters []string
		for _, v := range c.voters {
			voters = append(voters, string(v))
		}
		got, ok := successor(voters, "a", c.said)
		if ok != (c.heir != "") || ok && got != c.heir {
			t.Errorf("%d: %q, %v, want %q", i, got, ok, c.heir)
		}
	}
}

// TestLateWords: reports about another leader or term than the one asked about are ignored, and so
// are reports about a term before the newest known one.
func TestLateWords(t *testing.T) {
	var s fastFailover
	s.init()
	said := func(leader string, term uint64) *absence {
		return &absence{Group: 1, Leader: leader, Term: term, Gone: true}
	}
	s.hear("b", said("a", 4), said("a", 5))
	s.hear("b", said("c", 5), said("a", 5))
	if s.told(1) != nil || s.told(2) != nil {
		t.Errorf("it was told of %+v", s.told(1))
	}
	s.hear("b", said("a", 5), said("a", 5))
	s.hear("c", said("x", 4), said("x", 4))
	if got := s.told(1); got == nil || got.Leader != "a" || got.Term != 5 || len(s.of[1].said) != 1 {
		t.Errorf("it was told of %+v", got)
	}
	if s.leaderIsDown(1, "a", 5) {
		t.Error("one voice is a majority")
	}
}

// TestOvertakenAnswer: a voter answers that the leader is there, and then reports it gone. The
// report counts although it arrives first. The answer to a later question takes it back.
func TestOvertakenAnswer(t *testing.T) {
	var s fastFailover
	s.init()
	said := func(gone bool, at time.Time) *absence {
		return &absence{Group: 1, Leader: "a", Term: 5, Gone: gone, at: at}
	}
	question := said(true, time.Now())
	s.hear("b", said(true, time.Time{}), question)
	s.hear("b", said(false, time.Time{}), question)
	if !s.of[1].said["b"].Gone {
		t.Error("the older answer has replaced the report")
	}

	question = said(true, time.Now().Add(time.Second))
	s.hear("b", said(false, time.Time{}), question)
	if s.of[1].said["b"].Gone {
		t.Error("the report has outlived a newer answer")
	}
}

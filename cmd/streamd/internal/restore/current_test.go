package restore

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/tests/suite"
)

// tell runs a story for a server with a plain target, and for three nodes with an encrypted one.
func tell(t *testing.T, plot func(*story)) {
	for seed, shards := range map[uint64]int{0: 1, 7: 3} {
		t.Run(fmt.Sprint(shards), func(t *testing.T) {
			if shards > 1 {
				suite.Long(t, "runs three nodes")
			}
			synctest.Test(t, func(t *testing.T) {
				s := newStory(t, seed, shards)
				s.begin()
				plot(s)
			})
		})
	}
}

// offers returns the choices of a refusal.
func (s *story) offers(reason string, err error) []Offer {
	s.t.Helper()
	unsure, ok := errors.AsType[*UnsureError](err)
	if !ok {
		s.failf("got %v, want the refusal %q", err, reason)
	}
	wantMatch(s.t, reason, unsure.Error())
	return unsure.Offers
}

// wantChoice expects a finding, and a choice that begins with the current history.
func (s *story) wantChoice(current [][]write) {
	s.t.Helper()
	first := s.offers("diverging", s.restore(Request{}).err)[0]
	wantMatch(s.t, "current", first.About)
	s.wantState(first.Request, current)
	wantMatch(s.t, ".", s.findings())
}

func TestRecoveriesInARow(t *testing.T) {
	tell(t, func(s *story) {
		s.singleBackup()
		first := s.notePoint()
		s.recoverTo(first)
		s.liveOn()
		s.recoverTo(s.notePoint())
		s.liveOn()
		s.wantState(Request{History: s.histories()[2], UntilMS: first.ms}, first.logs)
		s.recoverTo(first)
		s.liveOn()
		s.repair() // so that the era of the takeover expires
		s.age()
		s.liveOn()
		for at, id := range s.histories() {
			s.wantState(Request{History: id}, s.authors[at].logs)
		}
		s.checkNothingIsLost()
	})
}

func TestAbandonedMomentIsNotMergedUnasked(t *testing.T) {
	tell(t, func(s *story) {
		choice, want := s.deleteStream()
		restored := s.notePoint()
		s.deleteStream()
		abandoned := s.notePoint()
		s.recoverTo(restored)
		wantMatch(s.t, "warning: .* abandoned", s.restore(Request{UntilMS: abandoned.ms}).notes)
		for reason, ms := range map[string]int64{"abandoned": abandoned.ms, "gap": time.Now().UnixMilli()} {
			_, err := s.entries(Request{UntilMS: ms}, choice)
			if got, err := s.entries(s.offers(reason, err)[0].Request, choice); got != want {
				s.failf("%s: the first command gives %d entries, want %d: %v", reason, got, want, err)
			}
		}
	})
}

func TestDrillBesideAnIdleOwner(t *testing.T) {
	tell(t, func(s *story) {
		owner := s.deployment
		s.deployment = s.restoreBeside(point{time.Now().UnixMilli(), s.logs})
		s.work()
		duringDrill := Request{UntilMS: time.Now().UnixMilli()}
		s.repair()
		s.wantChoice(owner.logs)
		s.deployment = owner
		s.resume()
		s.liveOn()
		s.offers("gap", s.restore(duringDrill).err)
	})
}

func TestRecoveryBesideTheOldServerIsSettled(t *testing.T) {
	tell(t, func(s *story) {
		old := s.deployment
		s.deleteStream()
		s.deployment = s.restoreBeside(s.notePoint())
		old.stop()
		s.deleteAndRestore()
		s.wantChoice(old.logs)
		s.followFindings()
	})
}

func TestReplacedServerReturns(t *testing.T) {
	tell(t, func(s *story) {
		p := s.notePoint()
		old := s.clone()
		s.recoverTo(p)
		s.reboot(old)
		s.start()
		s.resume()
		s.wantChoice(s.logs)
	})
}

func TestReversedDrillLeavesOtherFindings(t *testing.T) {
	tell(t, func(s *story) {
		s.startOldImage()
		s.drillAndReturn()
		s.wantChoice(s.logs)
	})
}

func TestRecoveryWithoutATakeoverRecord(t *testing.T) {
	tell(t, func(s *story) {
		s.deleteStream()
		s.recoverTo(s.notePoint())
		s.reboot(s.clone())
		owner, err := backup.ReadOwner(s.t.Context(), s.target, 2)
		must(s.t, err)
		owner.Takeover = backup.Takeover{} // as up to release 0.6.0
		must(s.t, owner.Restate(s.t.Context(), backup.WithRecipients(s.target, s.recipients)))
		s.remove(s.names("settled")...)
		s.start()
		s.deleteAndRestore()
		s.wantChoice(s.logs)
		s.followFindings()
	})
}

func TestForgetWarnsOfAnAncestor(t *testing.T) {
	tell(t, func(s *story) {
		s.recoverTo(s.notePoint())
		_, err := Forget(s.t.Context(), s.target, "real", false)
		s.offers("diverging", err)
		about, err := Forget(s.t.Context(), s.target, s.histories()[0], true)
		wantMatch(s.t, "restore points of the current history", fmt.Sprint(about, err))
		s.forgetOthers()
	})
}

func TestRightDisksReverseOldImages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 1, 3)
		s.begin()
		s.startOldImage()
		s.reboot(s.authors[0].clone())
		s.start()
		s.resume()
		s.liveOn()
	})
}

func TestSalvageReadsTheHistoryOfItsCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 1, 3)
		s.begin()
		s.recoverTo(s.notePoint())
		for _, d := range s.authors {
			from, err := Open(t.Context(), s.target, Request{}, Report{})
			must(t, err)
			must(t, from.chooseHistory([]string{d.cluster}))
			s.wantState(from.request, d.logs)
		}
	})
}

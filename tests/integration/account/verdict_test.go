package account

import (
	"slices"
	"testing"
)

// fault is a way in which a scene can go wrong.
type fault string

const (
	lostJobs      fault = "accepted jobs never ran"
	repeatedJobs  fault = "jobs ran twice"
	failedJobs    fault = "jobs that succeeded are marked as failed"
	refusedJobRan fault = "refused jobs ran"
	fewFinished   fault = "too few jobs finished before room was given"
	shortHistory  fault = "too little history stayed"
	backlogLeft   fault = "a backlog is left"
	killed        fault = "a server was killed"
	checkFails    fault = "status --check fails"
)

func (sc scene) faults(o outcome) (faults []fault) {
	for f, found := range map[fault]bool{
		lostJobs:      o.lost > 0,
		repeatedJobs:  o.twice > sc.maxTwice,
		failedJobs:    o.failed > 0,
		refusedJobRan: o.refusedRan > 0,
		fewFinished:   o.early < sc.minEarly,
		shortHistory:  o.history < sc.minHistory,
		backlogLeft:   o.left > 0,
		killed:        o.kills > 0,
		checkFails:    o.checkFails,
	} {
		if found {
			faults = append(faults, f)
		}
	}
	slices.Sort(faults)
	return faults
}

func TestRefusingEverythingFails(t *testing.T) {
	for _, sc := range scenes {
		if len(sc.faults(outcome{counts: counts{refused: 1000}})) == 0 {
			t.Errorf("%s passes without a finished job", sc.name)
		}
	}
}

func TestKnownFailuresHaveScenes(t *testing.T) {
	for name := range knownFailures {
		if !slices.ContainsFunc(scenes, func(sc scene) bool { return sc.name == name }) {
			t.Errorf("there is no scene %s", name)
		}
	}
}

package command

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// Version is the release that this program is, or will become. It rises right after a release.
const Version = "0.9.0"

// sinceFlow is the release that brought order, expiry, schedules, totals and the console.
const sinceFlow = "0.3.0"

// sinceDisk is the release that brought streams on disk, backups and splits.
const sinceDisk = "0.4.0"

// sinceWorkers is the release that brought receipts and the ready-made workers.
const sinceWorkers = "0.5.0"

// commitDigits is how many digits of a commit are told.
const commitDigits = 8

// Revision returns the first eight digits of the commit that the program was built from, zeros when unknown, and whether the
// tree had changes.
func Revision() (commit string, dirty bool) {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return strings.Repeat("0", commitDigits), false
	}
	return revision(build)
}

// unreleased finds the commit in the version that `go install …/cmd/streamd@main` gives the module: v0.1.1-0.20260102030405-0123456789ab.
var unreleased = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+dirty)?$`)

func revision(build *debug.BuildInfo) (commit string, dirty bool) {
	commit = strings.Repeat("0", commitDigits)
	if found := unreleased.FindStringSubmatch(build.Main.Version); found != nil {
		commit, dirty = found[1][:commitDigits], found[2] != ""
	}
	for _, s := range build.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= commitDigits:
			commit = s.Value[:commitDigits]
		case s.Key == "vcs.modified":
			dirty = s.Value == "true"
		}
	}
	return commit, dirty
}

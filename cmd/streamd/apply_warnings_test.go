package main

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/cmd/streamd/internal/definitions"
)

func TestApplyWarns(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM", "XADD q * type old", "XREADGROUP GROUP g c STREAMS q >",
		"XADD q * type paid", "XADD q * type open", "XGROUP CREATE q done $", "XGROUP CREATE q unlisted 0 MAXDELIVER 3",
		"XADD q DELAY 1h * wait 1h", "ACL SETUSER u on >p ~* +@all -xrange -xrevrange")
	const typo, lacks, skips = `{filter: '.tpye == "paid"'}`, "tpye', and all recent entries", "skip them all:\n  group "
	for file, want := range map[string]string{
		"streams: {q: {groups: {g: " + typo + "}}}":                   lacks,
		"streams: {q: {deleteacked: yes, groups: {g: " + typo + "}}}": lacks,
		"streams: {q: {groups: {new: " + typo + "}}}":                 skips + "new of q",
		`streams: {q: {groups: {g: {filter: '.type == "old"'}}}}`:     skips + "g of q",
		"policies: {p: {match: q, group: g, filter: .tpye}}":          skips + "g of q",
		"policies: {p: {match: q, keyfield: tpye}}":                   lacks,
		"streams: {q: {uniquefield: tpye}}":                           lacks,
		"streams: {q: {totals: {t: {window: 1m, by: tpye}}}}":         lacks,
		"streams: {n: {groups: {a: &x {maxdeliver: 5}, b: *x}}}":      "group a of n and 1 more: MAXDELIVER without VISIBILITY",
		"policies: {p: {match: 'n*', maxdeliver: 5}}":                 "policy p: MAXDELIVER without VISIBILITY",
	} {
		digest := s.send("DEBUG DIGEST")
		s.apply(file, exitDiffers, want, "--dry-run")
		s.apply(file, exitFailure, "allows no warnings", "--strict", "--yes")
		if s.send("DEBUG DIGEST") != digest {
			t.Errorf("%s has changed the server", file)
		}
	}
	for _, file := range []string{
		`streams: {q: {groups: {g: {filter: '.type == "open"'}, h: {filter: .type}}}}`,
		`streams: {q: {groups: {done: {filter: '.type == "x"'}, new: {start: $, filter: '.type == "x"'}}}}`,
		"streams: {q: {delayfield: wait}}",
		"{policies: {p: {match: n, visibility: 1m}}, streams: {n: {groups: {g: {maxdeliver: 5}}}}}",
	} {
		s.apply(file, exitDiffers, "differs", "--strict", "--dry-run")
	}
	s.apply("streams: {q: {groups: {h: "+typo+"}}}", 0, "could not be tried", "--user", "u", "--password", "p")
	s.apply("streams: {q: {groups: {g: "+typo+"}}}", 0, skips) // a script is not asked

	check := []string{"--check", "--addr", t.TempDir() + "/none"}
	s.apply("streams: {q: {groups: {g: "+typo+"}}}", 0, "the file is valid", check...)
	s.apply("streams: {q: {maxag: 1d}}", exitUsage, "line 1", check...)
	s.apply("streams: {a: {totals: {t: {window: 1m, to: b}}}, b: {totals: {t: {window: 1m, to: a}}}}", exitUsage, "cannot go to", check...)
	s.apply("streams: {q: {groups: {g: {maxdeliver: 5}}}}", 0, "without VISIBILITY", check...)
	s.apply("streams: {q: {groups: {g: {maxdeliver: 5}}}}", exitFailure, "without VISIBILITY", append(check, "--strict")...)
}

func TestApplyNotesShortAttempts(t *testing.T) {
	s := newDefinedServer(t)
	const short = "visibility: 30s, maxdeliver: 10"
	const note = ": a failing message can spend its 10 attempts in 9s"
	for _, flag := range []string{"--check", "--prune"} {
		s.apply("policies: {p: {match: 'jobs:*', "+short+"}}", 0, "policy p"+note, "--strict", flag)
		s.apply("streams: {q: {groups: {g: {"+short+"}}}}", 0, "group g of q"+note, "--strict", flag)
	}
	for _, text := range []string{
		"policies: {p: {match: q, " + short + ", retry: yes}}",
		"policies: {p: {match: q, " + short + ", backoff: 1s}}",
		"policies: {p: {match: q, visibility: 30s, maxdeliver: 1}}",
		"policies: {p: {match: q, visibility: 30s, maxdeliver: 1000}}",
		"{policies: {p: {match: '*', retry: yes}}, streams: {q: {groups: {g: {" + short + "}}}}}",
	} {
		file, err := definitions.Parse(text, 1<<30)
		if err != nil {
			t.Fatal(err)
		}
		if _, notes, err := definitions.Check(file); err != nil || notes != nil {
			t.Errorf("%s: %q, %v", text, notes, err)
		}
	}
}

func TestPruneNotesLostRetry(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM RETRY yes")
	const file = "streams: {q: {groups: {g: }}}"
	const note = "group g of q: RETRY is removed (visibility 30s -> 0;"
	s.apply(file, 0, "on group g of q\nnothing to change")
	s.apply(file, exitDiffers, note, "--prune", "--dry-run")
	s.apply(file+"\npolicies: {p: {match: q, retry: yes}}", 0, "(not set)\nmade 2 changes", "--prune")
	s.apply(file, 0, note, "--prune", "--strict")
}

func TestApplyKeep(t *testing.T) {
	for _, value := range []string{"1d", "0", "forever"} {
		s := newDefinedServer(t, "XADD q * f v")
		s.apply("{policies: {p: {match: x, keep: "+value+"}}, streams: {q: {keep: "+value+"}}}", 0, "made 2", "--strict")
		if file := s.definitions(); strings.Count(file, "keep: "+value+"\n") != 2 {
			t.Errorf("%s comes back as\n%s", value, file)
		}
		s.apply(s.definitions(), 0, "nothing to change", "--prune")
		note := "stream q: KEEP is removed"
		if value == "forever" {
			note = "(not set)\nmade 2"
		}
		s.apply("streams:", 0, note, "--prune", "--strict")
	}
	s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM", "XPOLICY SET p MATCH q KEEP 0")
	s.apply("streams: {q: {keep: 5}}", exitUsage, "line 1: KEEP cannot be '5'")
	s.fill("q")
	s.apply("streams: {q: {groups: {g: {filter: .f == 1}}}}", 0, "made 2", "--prune")
	if left := s.send("XLEN q"); left != "100" {
		t.Errorf("the old KEEP has left %s of the entries that the new filter finishes", left)
	}
}

func TestApplyPointsOutShortKeep(t *testing.T) {
	for option, undercut := range map[string]string{
		"keep: 30d":     "KEEP 30d of policy p",
		"keep: forever": "KEEP forever of policy p",
		"maxage: 30d":   "MAXAGE 30d of policy p",
	} {
		s := newDefinedServer(t, "XADD q * f v", "XCFGSET q KEEP 1d", "ACL SETUSER u on >p ~* +@all -scan")
		file := "policies: {p: {match: 'q*', " + option + "}}\n"
		text := "\n  stream q: its own KEEP 1d deletes finished entries sooner than " + undercut
		s.apply(file, exitDiffers, "Warnings:"+text, "--dry-run")
		s.apply(file, 0, "Warnings:"+text)
		s.apply(file, 0, "Warnings:"+text, "--dry-run") // the policy is unchanged from here on
		s.apply(file, exitFailure, "Warnings:"+text, "--strict")
		s.apply("streams: {q: }", exitFailure, "Warnings:"+text, "--strict")
		s.apply(file, 0, "could not be compared", "--strict", "--user", "u", "--password", "p")
		s.apply("policies: {z: {match: '*', maxlen: 9}}", 0, "made 1", "--strict")
		s.apply(file+"streams: {q: {keep: 1d}}", 0, "Notes:"+text, "--strict")
		s.apply(file+"streams: {q: {keep: 1d}}", 0, "Notes:"+text, "--strict", "--check")
		s.apply(file+"streams: {q: {keep: default}}", 0, "made 1", "--strict")
		s.send("XCFGSET q KEEP 0")
		s.apply(file, exitFailure, "its own KEEP 0", "--strict")
		s.apply(file, 0, "made 2", "--strict", "--prune")
	}
	s := newDefinedServer(t, "XADD q * f v", "XCFGSET q KEEP 1d")
	s.apply("streams: {q: {maxage: 7d}}", exitFailure, "sooner than MAXAGE 7d;", "--strict")
	for _, options := range []string{"keep: 1d", "keep: 1h, maxage: 30d", "keep: 30d, maxage: 1h"} {
		s.apply("policies: {p: {match: q, "+options+"}}", 0, "made 1", "--strict")
	}
}

func TestStrictAllowsAGroupThatOverridesAPause(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE jobs:a g 0 MKSTREAM PAUSED no")
	const file = "{policies: {p: {match: 'jobs:*', paused: yes}}, streams: {'jobs:b': {groups: {g: {paused: no}}}}}"
	s.apply(file, 0, "made", "--strict")
}

package machine

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/tests/suite"
)

// TestReleasedVocabulary compares the ops, fields, flags and options of each released feature level
// with a golden list. A follower stops at anything that claims its level and is unknown to it.
// -update writes the list of a new release, and never changes an existing one.
func TestReleasedVocabulary(t *testing.T) {
	byLevel := vocabulary()
	nextLevel := suite.LastRelease().Level + 1
	for _, release := range suite.Releases {
		path := "testdata/released/" + release.Version + ".txt"
		today := byLevel[release.Level]
		golden, err := os.ReadFile(path)
		if os.IsNotExist(err) && *update {
			golden = []byte(strings.Join(today, ""))
			err = os.WriteFile(path, golden, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		released := slices.Collect(strings.Lines(string(golden)))
		for _, line := range today {
			if !slices.Contains(released, line) {
				t.Errorf("release %s does not know this, so it needs level %d: %s", release.Version, nextLevel, line)
			}
		}
		for _, line := range released {
			if !slices.Contains(today, line) {
				t.Errorf("release %s has this, so it must stay at level %d: %s", release.Version, release.Level, line)
			}
		}
	}
}

// vocabulary returns a line for everything that an op can contain, by the level that it needs.
func vocabulary() map[int][]string {
	lines := map[int][]string{}
	add := func(level int, format string, args ...any) {
		lines[level] = append(lines[level], fmt.Sprintf(format+"\n", args...))
	}
	for kind := range firstQuery {
		rule := &opRules[kind]
		if rule.apply == nil {
			continue
		}
		levelWith := func(present uint64, flags Flags) int {
			return int(rule.version(&Op{Logged: Logged{Kind: kind, Flags: flags, Args: make([][]byte, 2)}}, present))
		}
		parts := map[int]string{levelWith(0, 0): " itself"}
		for i, name := range fieldNames {
			if bit := uint64(1) << i; bit != hasFlags && uint64(rule.fields)&bit != 0 {
				parts[levelWith(bit, 0)] += " " + name
			}
		}
		for flag := Flags(1); flag != 0; flag <<= 1 {
			if rule.flags&flag != 0 {
				parts[levelWith(hasFlags, flag)] += fmt.Sprintf(" %#x", uint32(flag))
			}
		}
		for level, text := range parts {
			add(level, "op %d %s:%s", uint16(kind), kind, text)
		}
	}
	for _, option := range policy.Options(policy.OfStreams | policy.OfGroups) {
		row := option.Row()
		values := row.Value()
		if values == "choice" {
			values = row.Takes()
		}
		add(policy.Level([][]byte{[]byte(row.Name)}), "option %s: %s, default %q", row.Name, values, row.Default)
	}
	return lines
}

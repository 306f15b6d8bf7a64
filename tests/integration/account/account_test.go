package account

import (
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var programList = flag.String("programs", today,
	"servers to play the scenes on, with commas between them: today, a release such as 0.8.0, or an absolute path")

const (
	// today names this checkout's program. It is the only one whose faults fail the test.
	today = "today"
	// maxTries is how often a scene is played until its known failure shows.
	maxTries = 3
)

func TestMain(m *testing.M) {
	logging.Disable() // go-redis would print each refused connection
	kit.Main(m)
}

// program is a build of streamd, Redis or Valkey.
type program struct {
	name, path string
	isRedis    bool
}

func findProgram(t *testing.T, word string) program {
	if word == today {
		return program{name: today, path: kit.PlainBinary}
	}
	if build := kit.ReleasePrograms[word]; build != nil {
		return program{name: word, path: kit.Must[string](t)(build())}
	}
	if !filepath.IsAbs(word) {
		t.Fatalf("-programs: %q is neither today, a release nor an absolute path", word)
	}
	version := kit.RunTool(t, "", word, "--version")
	if match := regexp.MustCompile(`^(Redis|Valkey) server v=(\S+)`).FindStringSubmatch(version); match != nil {
		return program{name: match[1] + " " + match[2], path: word, isRedis: true}
	}
	return program{name: filepath.Base(word), path: word}
}

func TestAccount(t *testing.T) {
	suite.Long(t, "fills real memory")
	var programs []program
	for word := range strings.SplitSeq(*programList, ",") {
		programs = append(programs, findProgram(t, word))
	}
	rows := make([]string, len(scenes))
	t.Cleanup(func() { fmt.Print(tableHead, strings.Join(rows, "")) })
	for i, sc := range scenes {
		t.Run(sc.name, func(t *testing.T) {
			if !sc.inCI {
				suite.VeryLong(t, "CI has three short scenes")
			}
			t.Parallel()
			for _, p := range programs {
				rows[i] += sc.try(t, p)
			}
		})
	}
}

// try plays the scene, and returns a row of the table for each time.
func (sc scene) try(t *testing.T, p program) (rows string) {
	if p.isRedis && (sc.cluster || sc.limit == disk) {
		return ""
	}
	known := knownFailures[sc.name]
	for range maxTries {
		hidden := false
		t.Run(p.name, func(t *testing.T) {
			o := play(t, p, sc)
			rows += tableRow(sc, p, o)
			faults := sc.faults(o)
			t.Logf("%+v: %q", o, faults)
			if p.name != today {
				return
			}
			for _, f := range faults {
				if !slices.Contains(known, f) {
					t.Error(f)
				}
			}
			hidden = len(known) > 0 && len(faults) == 0
		})
		if !hidden {
			return rows
		}
	}
	t.Errorf("the scene has passed %d times: remove it from knownFailures", maxTries)
	return rows
}

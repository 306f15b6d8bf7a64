package suite

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/race"
)

func TestSeed(t *testing.T) {
	for value, want := range map[string]uint64{"": 1, "17": 17} {
		t.Setenv("SEED", value)
		if got := Seed(t); got != want {
			t.Errorf("SEED=%s gives %d, want %d", value, got, want)
		}
	}
}

// byChance matches the usual ways to get numbers that differ from run to run.
var byChance = regexp.MustCompile(strings.Join([]string{
	`\brand\.(N|Int(N|n|\d\w*)|Uint\w*|\w*Float\d+|Perm|Shuffle)[(\[]`, // math/rand's global source
	`\brand\.Int\(\)`,
	`(\brand\.New\w*\(|(?i:seed)\w* :?= ).*(time\.Now|os\.Getpid)\(`,
	`"testing/quick"`,
}, "|"))

func TestByChance(t *testing.T) {
	for line, want := range map[string]bool{
		"seed := rand.Int63()":                            true,
		"b := byte(rand.N(26))":                           true,
		"seed = uint64(time.Now().UnixNano())":            true,
		"rand.New(rand.NewSource(time.Now().UnixNano()))": true,
		"rand.New(rand.NewPCG(seed, 1)).IntN(4)":          false,
		"ecdsa.GenerateKey(elliptic.P256(), rand.Reader)": false,
	} {
		if got := byChance.MatchString(line); got != want {
			t.Errorf("%s: %v, want %v", line, got, want)
		}
	}
}

// TestSeedsAreFixed: no test of the repository draws other numbers in its next run.
func TestSeedsAreFixed(t *testing.T) {
	if race.Enabled {
		t.Skip("it only reads sources, and the quick run has it")
	}
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (name == ".git" || name == "data" || name == "tests/suite" || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		isTest := strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "tests/") && path.Ext(name) == ".go"
		if !isTest {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		for i, line := range strings.Split(string(text), "\n") {
			if byChance.MatchString(line) {
				t.Errorf("%s:%d: seed a source with a constant or with suite.Seed: %s", name, i+1, strings.TrimSpace(line))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

package machine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// declared returns the exported constants of a type that have a literal value.
func declared(t *testing.T, typeName string) map[string]int {
	constant := regexp.MustCompile(`\b([A-Z]\w*) +` + typeName + ` = (\d+)`)
	values := map[string]int{}
	for _, file := range []string{"kind_writes.go", "numbers.go", "numbers_streams.go"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range constant.FindAllStringSubmatch(string(text), -1) {
			values[m[1]], _ = strconv.Atoi(m[2])
		}
	}
	if len(values) == 0 {
		t.Fatalf("no constants of type %s were found", typeName)
	}
	return values
}

// TestNumbersHaveNames: the compiler takes any integer for an index, even a flag.
func TestNumbersHaveNames(t *testing.T) {
	types := map[string]string{"N": "NumberIndex", "Numbers": "ExtraIndex"}
	names := map[string]map[string]int{}
	for field, typeName := range types {
		names[field] = declared(t, typeName)
	}
	constantIndex := regexp.MustCompile(`\.(N|Numbers)\[(?:machine\.)?([A-Z0-9]\w*)\]`)
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") ||
			filepath.ToSlash(path) == "../machine/codec.go" {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range constantIndex.FindAllStringSubmatch(string(text), -1) {
			if _, ok := names[m[1]][m[2]]; !ok {
				t.Errorf("%s has %s: use a constant of type %s", path, m[0], types[m[1]])
			}
		}
		return err
	}
	for _, dir := range []string{"..", "../../cmd"} {
		if err := filepath.WalkDir(dir, check); err != nil {
			t.Fatal(err)
		}
	}
}

// TestResetForgetsAll: a field that Reset forgets would reach the next command.
func TestResetForgetsAll(t *testing.T) {
	x := []byte("x")
	op := Op{ // without the names of the fields, so that a new field must be added here
		Logged{Set, 1, 1, 1, x, x, x, list("x"), []stream.ID{{}}, [4]int64{1, 1, 1, 1}, []float64{1}, x, []int64{1}, 1},
		Context{ErrBadOp, 1, x, &filter.Filter{}, &Draft{}, &ReadKeys{}, 1, 1, true, true, true, true, true, true, true, true},
		Outcome{&Pieces{}, []policy.Minutes{{}}, "x", true, true, 1},
	}
	op.Reset()
	want := Op{
		Logged:  Logged{Args: [][]byte{}, IDs: []stream.ID{}, Scores: []float64{}, Numbers: []int64{}},
		Context: Context{Marks: []byte{}},
	}
	if !reflect.DeepEqual(op, want) {
		t.Errorf("Reset leaves %+v", op)
	}
}

// TestUnknownKinds: a later release may use every free number of the byte.
func TestUnknownKinds(t *testing.T) {
	for k := range firstQuery {
		if opKinds[k].Apply != nil {
			continue
		}
		for version := range byte(newestVersion + 2) {
			want := ErrNewer
			if k == 0 || k >= 128 && version <= newestVersion {
				want = ErrBadOp
			}
			if _, err := DecodeOp([]byte{byte(k), version, 0, 0, 0}, &Op{}); !errors.Is(err, want) {
				t.Errorf("kind %d, version %d: %v, want %v", k, version, err, want)
			}
		}
	}
}

package api

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// library is a package in another language. Its lister prints a line for each public name, and for
// each way to use it. No such line may disappear. A line "NAME requires X" is the opposite: it may
// disappear, but only a new NAME may add one. Types are not compared.
type library struct {
	sources string   // from the root of the repository
	lister  []string // a command that takes the folder of the sources
	probe   []string // a command that fails if the lister lacks a tool
}

var (
	python    = cmp.Or(os.Getenv("NEW_PYTHON"), "python3")
	libraries = map[string]library{
		"python": {
			sources: "clients/python/src",
			lister:  []string{python, "-B", "names.py"},
			probe:   []string{python, "-c", "import redis.asyncio.cluster; from typing import Unpack"},
		},
		"node": {
			sources: "clients/node/src",
			lister:  []string{"node", "names.js"},
			probe:   []string{"node", "-e", "require.resolve('../../clients/node/node_modules/typescript')"},
		},
	}
)

// need skips the test if a tool is missing. In CI the test fails.
func (l library) need(t *testing.T) {
	out, err := exec.Command(l.probe[0], l.probe[1:]...).CombinedOutput()
	if err == nil {
		return
	}
	t.Logf("a tool for %s is missing: %v\n%s", l.sources, err, out)
	if os.Getenv("CI") != "" {
		t.FailNow()
	}
	t.SkipNow()
}

// list returns the sorted lines for the library in a checkout.
func (l library) list(t *testing.T, checkout string) []string {
	out := run(t, ".", l.lister[0], slices.Concat(l.lister[1:], []string{filepath.Join(checkout, l.sources)})...)
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	slices.Sort(lines)
	return slices.Compact(lines)
}

// libraryBreaks returns the differences between two lists that can break a program.
func libraryBreaks(before, after []string) (found []string) {
	for _, line := range before {
		if !strings.Contains(line, " requires ") && !slices.Contains(after, line) {
			found = append(found, "removed: "+line)
		}
	}
	for _, line := range after {
		name, _, requires := strings.Cut(line, " requires ")
		if requires && slices.Contains(before, name) && !slices.Contains(before, line) {
			found = append(found, "added: "+line)
		}
	}
	return found
}

func TestLibrariesCompatibleWithRelease(t *testing.T) {
	for name, l := range libraries {
		t.Run(name, func(t *testing.T) {
			l.need(t)
			for _, change := range libraryBreaks(l.list(t, extract(t, release, l.sources)), l.list(t, root)) {
				t.Errorf("%s; programs written for %s need it as it was", change, release)
			}
		})
	}
}

// TestLibraryBreaksAreFound edits the libraries of 0.6.0, whose texts stay as they are.
func TestLibraryBreaksAreFound(t *testing.T) {
	const commit = "3a86288"
	for name, edits := range map[string][]struct{ file, from, to, want string }{
		"python": {
			{"streamd/__init__.py", `"Duration",`, "", "removed: Duration"},
			{"streamd/_worker.py", "def stop(", "def end(", "removed: Worker.stop\nremoved: Worker.stop is a function"},
			{"streamd/_message.py", "self.delay_ms", "self._delay_ms", "removed: Later.delay_ms"},
			{"streamd/_message.py", "raw(self,", "raw(self, *,", "removed: Message.raw takes name as argument 1"},
			{"streamd/_worker.py", "float | None = None", "float", "added: Worker.wait requires timeout"},
			{
				"streamd/_async.py", ", **options: Unpack[WorkOptions]) -> Worker",
				", more: int = 0, **options: Unpack[WorkOptions]) -> Worker", "",
			},
			{
				"streamd/_queue.py", "    ttl: Duration\n", "",
				"removed: AddOptions takes ttl\nremoved: Queue.add takes ttl\nremoved: Queue.add_json takes ttl\n" +
					"removed: AsyncQueue.add takes ttl\nremoved: AsyncQueue.add_json takes ttl",
			},
		},
		"node": {
			{"index.ts", "type Fields, ", "", "removed: Fields"},
			{"index.ts", "Permanent }", "type Permanent }", "removed: Permanent is a value"},
			{"worker.ts", "readonly done", "private done", "removed: Worker.done"},
			{"queue.ts", "cancel(id: string)", "cancel()", "removed: Queue.cancel argument 1"},
			{"queue.ts", `"delay" | "ttl"`, `"delay"`, "removed: Queue.addMany argument 2 takes ttl"},
			{"queue.ts", "options?: AddOptions", "options: AddOptions", "added: Queue.addJSON requires argument 2"},
			{"options.ts", `"info" |`, `"debug" | "info" |`, "added: Logger requires debug"},
			{"message.ts", "raw(name: string)", "more(a: string) {}\nraw(field: string, b = 1)", ""},
			{"message.ts", "abort(reason: Error)", "end(reason: Error)", ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := libraries[name]
			l.need(t)
			dir := extract(t, commit, l.sources)
			before := l.list(t, dir)
			var want []string
			for _, e := range edits {
				replace(t, filepath.Join(dir, l.sources, e.file), e.from, e.to)
				if e.want != "" {
					want = append(want, strings.Split(e.want, "\n")...)
				}
			}
			got := libraryBreaks(before, l.list(t, dir))
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("found %q, want %q", got, want)
			}
		})
	}
}

func replace(t *testing.T, path, from, to string) {
	text, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(text), from) {
		t.Fatalf("%s lacks %q: %v", path, from, err)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(text), from, to, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
}

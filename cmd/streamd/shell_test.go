package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/shell"
	"github.com/streamd/streamd/stream"
)

func TestShellPage(t *testing.T) {
	const path = "../../docs/reference/shell.md"
	shared := &cobra.Command{}
	new(connection).define(shared)
	page := "# Flags of add, tail and export\n\n[Streams in the shell](../shell.md) explains the commands. " +
		"This page is made from their `--help`.\n"
	row := regexp.MustCompile(`(?m)^ +((?:-., )?--([\w-]+).*?)(?:\[=true\|false])?  +(.*)$`)
	tail, export := tailCommand(), exportCommand()
	inBoth := func(name string) bool {
		a, b := tail.Flags().Lookup(name), export.Flags().Lookup(name)
		return a != nil && b != nil && a.Usage == b.Usage
	}
	own := func(name string) bool { return shared.Flag(name) == nil && !inBoth(name) }
	section := func(title string, cmd *cobra.Command, lists func(name string) bool) {
		page += "\n## " + title + "\n\n| flag | meaning |\n|---|---|\n"
		for _, m := range row.FindAllStringSubmatch(cmd.Flags().FlagUsages(), -1) {
			if lists(m[2]) {
				page += fmt.Sprintf("| `%s` | %s |\n", m[1], m[3])
			}
		}
	}
	for _, cmd := range []*cobra.Command{addCommand(), tail, export} {
		section("streamd "+cmd.Use, cmd, own)
	}
	section("tail and export", tail, func(name string) bool { return shared.Flag(name) == nil && inBoth(name) })
	section("All three", shared, func(string) bool { return true })
	if *update {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != page {
		t.Errorf("%s is stale (%v): run go test ./cmd/streamd -run ShellPage -update", path, err)
	}
}

func TestShellUsage(t *testing.T) {
	for line, want := range map[string]string{
		"add":                            "STREAM is missing",
		"add k none.csv":                 "no such file",
		"add k --format xml":             "it takes jsonl",
		"add k --encoding klingon":       "windows-1252",
		"add k --field a --keep-ids":     "no ids",
		"add k --delay 10":               "with a unit",
		"add k --delay 6M":               "not months",
		"add k --delay 1h --keep-ids":    "cannot be used with --delay",
		"tail k --filter .a=1":           "comparisons are written",
		"tail k -f --format csv":         "only at the end",
		"export k --since 2":             "an age such as 2h",
		"export k --since 1h --until 2h": "is later than",
	} {
		var out strings.Builder
		args := append(strings.Fields(line), "--addr", t.TempDir()+"/none")
		if code := run(args, &out, &out); code != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, %s", line, code, &out)
		}
	}
}

func TestPasswordInURLIsHidden(t *testing.T) {
	got := fmt.Sprint(secretParts([]string{"-u", "redis://a:b@h", "--addr=redis://:b@h", "redis://h"}))
	if got != "[{1 8} {2 15}]" {
		t.Error(got)
	}
}

func TestRangeAfterMidnight(t *testing.T) {
	now := time.Date(2026, 12, 28, 0, 10, 0, 0, time.UTC)
	for _, c := range []struct {
		since, until string
		follow       bool
		want         string
	}{
		{"23:50", "now", false, "27 23:50:00 to 28 00:10:00"},
		{"23:50", "23:55", false, "27 23:50:00 to 27 23:55:00.999"},
		{"23:50", "23:50", false, "27 23:50:00 to 27 23:50:00.999"},
		{"23:50", "00:05:31", false, "27 23:50:00 to 28 00:05:31.999"},
		{"00:05", "17:00", false, "28 00:05:00 to 28 17:00:00.999"},
		{"2026-12-27", "17:00", false, "27 00:00:00 to 28 17:00:00.999"},
		{"23:50", "", true, "27 23:50:00"},
		{"00:30", "", true, "28 00:30:00"},
	} {
		f := readFlags{since: c.since, until: c.until, read: shell.ReadOptions{Follow: c.follow}}
		err := f.checkRange(func(flag string) bool { return flag == "since" || c.until != "" }, now)
		show := func(id stream.ID) string { return time.UnixMilli(int64(id.MS)).UTC().Format("02 15:04:05.999") }
		if got := show(f.read.From) + " to " + show(f.read.To); err != nil || !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}

func TestExportOfPaths(t *testing.T) {
	s := newDefinedServer(t, `XADD k 1-0 data {"customer":"Ann","items":[{"sku":7}]}`, "XADD k 2-0 data.customer Bo")
	code, out, notes := streamd("export", "k", "--addr", s.Addr, "--format", "csv", "--fields", "data.customer,.data.items[0].sku,tpye")
	if code != 0 || !strings.Contains(out, ",Ann,7,") || !strings.Contains(out, ",Bo,,") ||
		!strings.Contains(notes, "no entry has tpye\n") {
		t.Errorf("exit code %d: %s%s", code, out, notes)
	}
}

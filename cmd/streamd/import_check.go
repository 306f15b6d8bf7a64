package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/importer"
)

// checkImport prints the features that the server uses and streamd lacks. It returns an error if
// any of them blocks a migration.
func checkImport(ctx context.Context, w io.Writer, at connect.Endpoint, sentinelPassword string) error {
	masters, err := importer.Masters(ctx, at, sentinelPassword)
	if err != nil {
		return err
	}
	if masters == nil {
		masters = []importer.Master{{Addr: at.Addr}}
	}
	n := 0
	for _, m := range masters {
		if m.Name != "" {
			_, _ = fmt.Fprintf(w, "%s is a Sentinel: its master %s is at %s\n", at.Addr, m.Name, m.Addr) // the report fails too
		}
		blocked, err := checkServer(w, at.Conn(ctx, m.Addr))
		if err != nil {
			return err
		}
		n += blocked
	}
	if n == 0 {
		return nil
	}
	return unreadyError{errors.New(cli.Count(int64(n), "thing stands", "things stand") + " in the way")}
}

// checkServer prints the report of a server or cluster, and counts the findings that block a move.
func checkServer(w io.Writer, c *connect.Conn) (blocked int, err error) {
	place, err := importer.Open(c)
	if err != nil {
		return 0, err
	}
	defer place.Close()
	report, err := importer.Check(place)
	if err != nil {
		return 0, err
	}
	return report.Blocked(), writeReport(w, c.Addr, report)
}

// writeReport prints a table. Findings that block a migration come first.
func writeReport(w io.Writer, addr string, r *importer.Report) error {
	t := &cli.Table{}
	t.Row("server", fmt.Sprintf("%s at %s, up for %s", r.Server, addr, r.Uptime))
	if r.Primaries > 1 {
		t.Row("cluster", fmt.Sprintf("%d primaries", r.Primaries))
	}
	t.Row("data", fmt.Sprintf("%d keys, %s", r.Keys, cli.Mebibytes(r.Bytes)))
	t.Row("copying takes", "about "+r.Copying().Round(time.Second).String())
	if r.Looked < r.Keys {
		t.Row("sample", fmt.Sprintf("the types of %d keys", r.Looked))
	}
	if err := t.Print(w); err != nil || len(r.Findings) == 0 {
		return err
	}
	for _, part := range []struct {
		title  string
		blocks bool
	}{{"MISSING", true}, {"DIFFERS", false}} {
		t = &cli.Table{}
		for _, f := range r.Findings {
			if f.Blocks != part.blocks {
				continue
			}
			if t.Rows == nil {
				t.Row(part.title, "FOUND", "WHAT TO DO")
			}
			t.Row(f.What, f.Found, f.Advice)
		}
		if t.Rows == nil {
			continue
		}
		if _, err := fmt.Fprintln(w); err != nil {
			return err
		}
		if err := t.Print(w); err != nil {
			return err
		}
	}
	return nil
}

package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
)

// checkImport prints the features that the server uses and streamd lacks. It returns an error if
// any of them blocks a migration.
func (a *asker) checkImport(sentinelPassword string) error {
	masters, err := a.masters(sentinelPassword)
	if err != nil {
		return err
	}
	if masters == nil {
		masters = []importer.Master{{Addr: a.addr}}
	}
	n := 0
	for _, m := range masters {
		if m.Name != "" {
			_, _ = fmt.Fprintf(a.out, "%s is a Sentinel: its master %s is at %s\n", a.addr, m.Name, m.Addr) // the report fails too
		}
		blocked, err := a.checkServer(m.Addr)
		if err != nil {
			return err
		}
		n += blocked
	}
	switch n {
	case 0:
		return nil
	case 1:
		return unreadyError{errors.New("1 thing stands in the way")}
	default:
		return unreadyError{fmt.Errorf("%d things stand in the way", n)}
	}
}

// checkServer prints the report of a server or cluster, and counts the findings that block a move.
func (a *asker) checkServer(addr string) (blocked int, err error) {
	place, err := importer.Open(a.ctx, a.dial, addr)
	if err != nil {
		return 0, err
	}
	defer place.Close()
	report, err := importer.Check(place)
	if err != nil {
		return 0, err
	}
	return report.Blocked(), writeReport(a.out, addr, report)
}

// writeReport prints a table. Findings that block a migration come first.
func writeReport(w io.Writer, addr string, r *importer.Report) error {
	t := &clusterTable{}
	t.row("server", fmt.Sprintf("%s at %s, up for %s", r.Server, addr, r.Uptime))
	if r.Primaries > 1 {
		t.row("cluster", fmt.Sprintf("%d primaries", r.Primaries))
	}
	t.row("data", fmt.Sprintf("%d keys, %s", r.Keys, mebibytes(r.Bytes)))
	t.row("copying takes", "about "+r.Copying().Round(time.Second).String())
	if r.Looked < r.Keys {
		t.row("sample", fmt.Sprintf("the types of %d keys", r.Looked))
	}
	if err := t.write(w); err != nil || len(r.Findings) == 0 {
		return err
	}
	for _, part := range []struct {
		title  string
		blocks bool
	}{{"MISSING", true}, {"DIFFERS", false}} {
		t = &clusterTable{}
		for _, f := range r.Findings {
			if f.Blocks != part.blocks {
				continue
			}
			if t.lines == nil {
				t.row(part.title, "FOUND", "WHAT TO DO")
			}
			t.row(f.What, f.Found, f.Advice)
		}
		if t.lines == nil {
			continue
		}
		if _, err := fmt.Fprintln(w); err != nil {
			return err
		}
		if err := t.write(w); err != nil {
			return err
		}
	}
	return nil
}

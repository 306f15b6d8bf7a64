package admin

import (
	"strconv"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/health"
)

func infoChecks(r *infoReport) {
	list := health.Findings(r.node)
	r.number("findings", int64(len(list)))
	for i, f := range list {
		prefix := findingPrefix(i)
		r.text(prefix+"check", oneLine(f.Check))
		r.text(prefix+"node", oneLine(f.Node))
		r.text(prefix+"problem", oneLine(f.Problem))
		r.text(prefix+"advice", oneLine(f.Advice))
	}
	if entries, age := health.DeletedEarly(r.node); entries > 0 {
		r.number("deleted_early_entries", entries)
		r.number("deleted_early_seconds_ago", int64(age.Seconds()))
	}
	if entries, age := health.TrimmedUnread(r.node); entries > 0 {
		r.number("trimmed_unread_entries", entries)
		r.number("trimmed_unread_seconds_ago", int64(age.Seconds()))
	}
}

func findingPrefix(i int) string { return "finding" + strconv.Itoa(i) + "_" }

func oneLine(s string) string { return resp.Printable(strings.Join(strings.Fields(s), " "), "") }

// FindingsIn returns the findings in the fields of INFO checks. The result is nil if the server is
// too old to have that section, and empty if it has found nothing.
func FindingsIn(info map[string]string) []facts.Finding {
	if info["findings"] == "" {
		return nil
	}
	list := []facts.Finding{}
	for p := findingPrefix(0); info[p+"check"] != ""; p = findingPrefix(len(list)) {
		list = append(list, facts.Finding{
			Check: info[p+"check"], Node: info[p+"node"], Problem: info[p+"problem"], Advice: info[p+"advice"],
		})
	}
	return list
}

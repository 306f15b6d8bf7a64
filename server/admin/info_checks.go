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
	r.findings("finding", list)
	aclList, _ := r.table.CommandID([]byte("acl|list"))
	r.findings("notice", health.Notices(r.node, r.session.Rights == nil || r.session.Rights.MayRun(aclList)))
	if entries, age := health.DeletedEarly(r.node); entries > 0 {
		r.number("deleted_early_entries", entries)
		r.number("deleted_early_seconds_ago", int64(age.Seconds()))
	}
	if entries, age := health.TrimmedUnread(r.node); entries > 0 {
		r.number("trimmed_unread_entries", entries)
		r.number("trimmed_unread_seconds_ago", int64(age.Seconds()))
	}
}

func (r *infoReport) findings(kind string, list []facts.Finding) {
	for i, f := range list {
		prefix := findingPrefix(kind, i)
		r.text(prefix+"check", oneLine(f.Check))
		r.text(prefix+"node", oneLine(f.Node))
		r.text(prefix+"problem", oneLine(f.Problem))
		r.text(prefix+"advice", oneLine(f.Advice))
	}
}

func findingPrefix(kind string, i int) string { return kind + strconv.Itoa(i) + "_" }

func oneLine(s string) string { return resp.Printable(strings.Join(strings.Fields(s), " "), "") }

// FindingsIn returns the findings in the fields of INFO checks. The result is nil if the server is
// too old to have that section, and empty if it has found nothing.
func FindingsIn(info map[string]string) []facts.Finding {
	if info["findings"] == "" {
		return nil
	}
	return findingsIn(info, "finding")
}

// NoticesIn returns the notices in the fields of INFO checks.
func NoticesIn(info map[string]string) []facts.Finding { return findingsIn(info, "notice") }

func findingsIn(info map[string]string, kind string) []facts.Finding {
	list := []facts.Finding{}
	for p := findingPrefix(kind, 0); info[p+"check"] != ""; p = findingPrefix(kind, len(list)) {
		list = append(list, facts.Finding{
			Check: info[p+"check"], Node: info[p+"node"], Problem: info[p+"problem"], Advice: info[p+"advice"],
		})
	}
	return list
}

package console

import (
	"fmt"
	"strings"
	"testing"
)

func jobTag(name string) string {
	return `<span class="tag job" title="The name of the job"><bdi>` + name + `</bdi></span>`
}

func TestPagesShowTheNamesOfJobs(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h BACKOFF 1h MAXDELIVER 5",
		"XADD s 1-0 job dies data 1", "XADD s 2-0 job fails data 2", "XADD s 3-0 job <b>runs data 3",
		"XADD s 4-0 job 17 to ann", "XADD s 5-0 data 5"+strings.Repeat(" f v", listFields)+" job last",
		"XADD s DELAY 1h * job waits data 6", `XSCHEDULE SET s nightly CRON "0 3 * * *" * job repeats data *`,
		"XREADGROUP GROUP g c STREAMS s >", "XNACK s g FATAL IDS 1 1-0", "XNACK s g FAIL IDS 1 2-0")
	for path, want := range map[string][]string{
		"queue?key=s":         {"last", "&lt;b&gt;runs", "fails", "dies"},
		"entry?key=s&id=3-0":  {"&lt;b&gt;runs"},
		"entry?key=s&id=4-0":  {},
		"group?key=s&group=g": {"fails", "&lt;b&gt;runs", "last", "fails"},
		"dead":                {"dies"},
		"later":               {"repeats", "waits"},
	} {
		page := r.page(path)
		for _, name := range want {
			r.wantIn(page, jobTag(name))
		}
		if n := strings.Count(page, "tag job"); n != len(want) {
			t.Errorf("%s shows %d names, want %q", path, n, want)
		}
	}

	letter := textOf(at(at(r.do("XRANGE {s}:dead - +"), 0), 0))
	r.do("XCORRECT {s}:dead " + letter + " SET data 7")
	r.wantIn(r.page("group?key=s&group=g"), jobTag("dies"))
}

// TestNamesOfPendingJobsTakeFewSearches has one old pending job, a deleted one, and many neighbours.
func TestNamesOfPendingJobsTakeFewSearches(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM")
	for i := 1; i <= 500; i++ {
		r.do(fmt.Sprintf("XADD s %d-0 job n%d data 0", i, i), "XREADGROUP GROUP g c STREAMS s >")
		if i != 7 && i != 200 && i <= 450 {
			r.do(fmt.Sprintf("XACK s g %d-0", i))
		}
	}
	r.do("XDEL s 200-0", "CONFIG RESETSTAT")
	page := r.page("group?key=s&group=g")
	r.wantIn(page, jobTag("n7"), jobTag("n451"), jobTag("n500"))
	if n := strings.Count(page, "tag job"); n != 51 {
		t.Errorf("the page shows %d names", n)
	}
	r.wantIn(textOf(r.do("INFO commandstats")), "cmdstat_xsearch:calls=3,")
}

package http

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

func TestStreamsAndGroups(t *testing.T) {
	r := newRig(t)
	r.do("XADD jobs 1700000000000-0 a 1", "XADD jobs 1700000000001-0 a 2", "XADD jobs 1700000000002-0 a 3", "XADD jobs DELAY 1h * a 4",
		"XGROUP CREATE jobs mail 0", "XGROUP CREATE jobs idle $",
		"XREADGROUP GROUP mail ann COUNT 2 STREAMS jobs >", "XACK jobs mail 1700000000000-0",
		"SET note text", "SELECT 3", "XADD other 5-1 a 1")
	figures := r.figures()
	r.has(figures,
		`streamd_keys{db="0"} 2`,
		`streamd_keys{db="3"} 1`,
		`streamd_streams 2`,
		`streamd_streams_omitted 0`,
		`streamd_streams_entries 4`,
		`streamd_streams_delayed_entries 1`,
		`streamd_streams_groups 2`,
		`streamd_streams_pending_entries 1`,
		`streamd_streams_lag_max_entries 1`,
		`streamd_stream_entries{db="0",stream="jobs"} 3`,
		`streamd_stream_entries{db="3",stream="other"} 1`,
		`streamd_stream_oldest_timestamp_seconds{db="0",stream="jobs"} 1.7e+09`,
		`streamd_stream_delayed_entries{db="0",stream="jobs"} 1`,
		`streamd_group_lag_entries{db="0",group="mail",stream="jobs"} 1`,
		`streamd_group_lag_entries{db="0",group="idle",stream="jobs"} 0`,
		`streamd_group_pending_entries{db="0",group="mail",stream="jobs"} 1`,
		`streamd_group_consumers{db="0",group="mail",stream="jobs"} 1`,
		`streamd_commands_total{command="xadd"} 5`,
		`streamd_clients 0`,
		`streamd_log_syncs_total 3`,
	)
	for _, absent := range []string{
		`streamd_stream_oldest_timestamp_seconds{db="3"`,                      // the id 5-1 has no time
		`streamd_group_oldest_delivery_timestamp_seconds{db="0",group="idle"`, // nothing is pending there
	} {
		if strings.Contains(figures, absent) {
			t.Errorf("%s… is there", absent)
		}
	}
}

// TestMostBehind: with many streams, only the streams that are furthest behind get metrics of their
// own.
func TestMostBehind(t *testing.T) {
	r := newRig(t, "metrics-streams", "2")
	for i := range 1000 {
		r.do(fmt.Sprintf("XADD s%d 1-1 a 1", i))
	}
	r.do("XGROUP CREATE s700 g 0", "XADD s30 2-1 a 1", "XGROUP CREATE s30 g 0")
	figures := r.figures()
	r.has(figures, `streamd_streams 1000`, `streamd_streams_omitted 998`,
		`streamd_group_lag_entries{db="0",group="g",stream="s700"} 1`, `streamd_group_lag_entries{db="0",group="g",stream="s30"} 2`)
	if n := strings.Count(figures, "streamd_stream_entries{"); n != 2 {
		t.Errorf("%d streams are shown", n)
	}
	r = newRig(t, "metrics-streams", "0")
	r.do("XADD s 1-1 a 1")
	r.has(r.figures(), `streamd_streams 1`, `streamd_streams_omitted 1`)
}

// TestNames: a stream whose name is very long or not valid text still has metrics, and does not
// break the answer.
func TestNames(t *testing.T) {
	r := newRig(t)
	long := strings.Repeat("k", 100_000)
	r.do("XADD \xff\xfe 1-1 a 1", "XADD \xff\xfd 1-1 a 1", "XADD "+long+"1 1-1 a 1", "XADD "+long+"2 1-1 a 1", "XADD q\"\\ 1-1 a 1",
		"XGROUP CREATE q\"\\ \xc3 0")
	figures := r.figures()
	r.has(figures, `streamd_stream_entries{db="0",stream="q\"\\"} 1`)
	if n := strings.Count(figures, "streamd_stream_entries{"); n != 5 || len(figures) > 100_000 {
		t.Errorf("%d streams are shown in %d bytes", n, len(figures))
	}
	if r.log.Len() > 0 {
		t.Errorf("the log says: %s", r.log.String())
	}
}

// TestNamesCutInACharacter: names whose labels are cut within a character, and names that look like
// the label of another one, get different labels.
func TestNamesCutInACharacter(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{strings.Repeat("\xff", 63) + "aaé", strings.Repeat("\xff", 62) + "€€€", strings.Repeat("é", 127) + "x€"} {
		for pad := range 5 {
			r.do("XADD "+strings.Repeat("a", pad)+name+" 1-1 a 1", "XADD "+labelText(strings.Repeat("a", pad)+name)+" 1-1 a 1")
		}
	}
	figures := r.figures()
	if n := strings.Count(figures, "streamd_stream_entries{"); n < 25 || !utf8.ValidString(figures) {
		t.Errorf("%d streams are shown, valid text: %v", n, utf8.ValidString(figures))
	}
	if r.log.Len() > 0 {
		t.Errorf("the log says: %s", r.log.String())
	}
}

// TestFailedAnswer: if an answer panics, the log says where, and other requests are still answered.
func TestFailedAnswer(t *testing.T) {
	r := newRig(t)
	r.http.space = func(string) (int64, int64, bool) { panic("a mistake") }
	if w := r.ask(request{path: "/metrics"}); w.Code != 500 ||
		!strings.Contains(r.log.String(), "level=ERROR") || !strings.Contains(r.log.String(), "a mistake") {
		t.Errorf("%d: %s; the log says: %s", w.Code, w.Body, r.log.String())
	}
	if w := r.ask(request{path: "/livez"}); w.Code != 200 {
		t.Errorf("/livez: %d", w.Code)
	}
}

// TestConventions checks all metrics with Prometheus's own linter.
func TestConventions(t *testing.T) {
	r := newRig(t)
	r.do("XADD s * a 1", "XGROUP CREATE s g 0")
	problems, err := promlint.New(r.ask(request{path: "/metrics"}).Body).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		if strings.HasPrefix(p.Metric, "streamd_") {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	}
}

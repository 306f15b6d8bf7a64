package console

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/session"
)

func TestPagesShowWarnings(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM KEYFIELD ordre KEYORDER yes", "XCFGSET s MAXAGE 6M", "XADD s * order 7")
	for page, want := range map[string]string{"queue?key=s": "Warning: in MAXAGE 6M", "group?key=s&group=g": "Warning: KEYFIELD names"} {
		if body := r.request("GET "+page, "").Body.String(); !strings.Contains(body, want) {
			t.Errorf("%s lacks %q", page, want)
		}
	}
}

func TestSearchByPath(t *testing.T) {
	for typed, want := range map[string]string{
		"d.items[0].sku=A":       `.d.items[0].sku == "A"`,
		`d."service.name" = api`: `.d."service.name" == "api"`,
		"$.a > 1":                "$.a > 1",
		"'x' in .tags":           "'x' in .tags",
	} {
		if got := strings.Join(choosers(form{"q": {typed}}), " "); got != "FILTER "+want {
			t.Errorf("%s: %s, want %s", typed, got, want)
		}
	}
}

// troubledDisk reports a fixed status.
type troubledDisk struct {
	session.Disk
	status session.DiskStatus
}

func (d troubledDisk) Status() session.DiskStatus { return d.status }

func TestPagesWarnOfMemoryAndDisk(t *testing.T) {
	r := newRig(t)
	for want, status := range map[string]session.DiskStatus{
		"CONFIG SET stream-memory": {RefusedMS: r.now.UnixMilli()},
		"even with stream-memory":  {RefusedMS: r.now.UnixMilli(), StreamMemory: 1},
		"stream-disk-reserve":      {Full: true, RefusedMS: 1},
		"XDAMAGED LIST":            {Damaged: 1},
	} {
		r.ex.Look(func(n *session.Node) { n.Disk = troubledDisk{status: status} })
		for _, page := range []string{"queues", "server"} {
			body := r.request("GET "+page, "").Body.String()
			if !strings.Contains(body, want) || strings.Count(body, "Warning:") != 1 {
				t.Errorf("%s lacks %q, or has other warnings", page, want)
			}
		}
	}
}

func TestListFlagsMistakenOptions(t *testing.T) {
	for options, want := range map[string]string{
		"0 FILTER .n==2": "filters all out", "$ FILTER .n==0": "filters all out",
		"0 MAXDELIVER 3": "never retries", "0 BACKOFF 1s": "never retries",
		"0": "All is well", "0 FILTER .n==0": "All is well", "0 MAXDELIVER 3 VISIBILITY 1s": "All is well",
	} {
		r := newRig(t)
		r.do("XADD s * n 0", "XGROUP CREATE s busy 0", "XGROUP CREATE s g "+options)
		for range 5 {
			r.do("XADD s * n 1", "XREADGROUP GROUP g w NOACK STREAMS s >")
		}
		r.wantIn(r.page("queues"), want)
		if first := textOf(named(at(r.do("XQUEUES COUNT 1 TROUBLE"), 0), "group")); (first == "busy") != (want == "All is well") {
			t.Errorf("%s: %s comes first", options, first)
		}
	}
}

func TestGroupPageAgreesWithTheList(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h", "XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v",
		"XREADGROUP GROUP g w STREAMS s >", "XNACK s g FAIL IDS 2 1 2 DELAY 1h")
	r.wantIn(r.page("queues"), `"Held"><data value="1"`)
	r.wantIn(r.page("group?key=s&group=g"), `Held</dt><dd><data value="1"`, `Retry</dt><dd><data value="2"`, `<progress value="2" max="2"`)
}

func TestFinishedMessagesAndKeep(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM", "XADD s * f "+strings.Repeat("v", 5000), "XREADGROUP GROUP g w NOACK STREAMS s >")
	r.wantIn(r.page("queues"), `"Finished">`+size(5010))
	r.wantIn(r.page("group?key=s&group=g"), `value="no" aria-label="RETRY"`)
	r.wantIn(r.page("queue?key=s"), `value="forever" aria-label="KEEP"`)
	for _, value := range []string{"1d", "forever", "0"} {
		r.request("POST do?do=option&key=s", "sure=yes&option=KEEP&value="+value)
		r.wantIn(r.page("queue?key=s"), `value="`+value+`" aria-label="KEEP"`)
	}
	r.wantIn(r.page("queues"), `"Finished"></td>`)
}

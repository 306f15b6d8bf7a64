package console

import (
	"strings"
	"testing"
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
		"d.items[0].sku=A": `.d.items[0].sku == "A"`, `d."service.name" = api`: `.d."service.name" == "api"`, "$.a > 1": "$.a > 1", "'x' in .tags": "'x' in .tags",
	} {
		if got := strings.Join(choosers(form{"q": {typed}}), " "); got != "FILTER "+want {
			t.Errorf("%s: %s, want %s", typed, got, want)
		}
	}
}

package console

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestEditorKeepsBytes(t *testing.T) {
	old := []messageField{{"a", "1\r\n2"}, {"a", "\xff\\"}, {" b\n", strings.Repeat("x", valueBytes+1)}, {"", ""}, {"c", "\n\\x41\r\n"}}
	old = append(old, slices.Repeat([]messageField{{"n", "1"}}, entryFields)...)
	f := url.Values{}
	for _, r := range rowsOf(old) {
		for i, value := range []string{r.Name, strings.ReplaceAll(r.Value, "\n", "\r\n"), r.Was, r.Shown} {
			f.Add(editorInputs[i], value)
		}
	}
	want := slices.Clone(old)
	for _, edit := range []func(){
		func() {},
		func() { f["value"][0], want[0].Value = "1\r\n3", "1\r\n3" },
		func() { f["value"][1], want[1].Value = `\xfe\\`, "\xfe\\" },
		func() { f["value"][5], want[5].Value = "\\x41\r\n", "\\x41\n" },
		func() { f["field"][2], want[2].Name = "d ", "d" },
		func() { f["field"][2], want = "", slices.Delete(want, 2, 3) },
	} {
		edit()
		if got, err := editedFields(form(f), old); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %.20q, %v", got, err)
		}
	}
}

func TestInputComesBack(t *testing.T) {
	r := newRig(t)
	r.do("SET text v", "XGROUP CREATE s g 0 MKSTREAM")
	for _, tt := range [][3]string{
		{"add&key=text", "field=f&value=typed", "WRONGTYPE"},
		{"add&key=s", "field=&value=typed", "needs the name"},
		{"add&key=s", "field=f&value=typed&more=yes", `name="field" value=""`},
		{"correct&key=s&id=1-0", "field=f&value=typed", "no such dead letter"},
		{"option&key=s", "option=MAXAGE&value=typed&sure=yes", "option=MAXAGE"},
		{"position&key=s&group=g", "to=typed&sure=yes", "Invalid stream ID"},
		{"set-schedule&key=s&name=n", "words=%22typed", "single quotes"},
	} {
		r.wantIn(r.request("POST do?do="+tt[0], tt[1]).Body.String(), "typed</textarea>", tt[2])
	}
	if n := intOf(r.do("XLEN s")); n != 0 {
		t.Errorf("%d messages were added", n)
	}
}

func TestBehindProxy(t *testing.T) {
	r := newRig(t)
	r.do("ACL SETUSER ann on >pw ~* +@all")
	for header, secure := range map[[2]string]bool{
		{"Origin", "https://example.com"}: true, {"X-Forwarded-Proto", "https, http"}: true, {"Forwarded", `for=a;proto="https"`}: true,
		{"Origin", "http://example.com"}: false, {"X-Forwarded-Proto", "http"}: false,
	} {
		r.request("POST login", "user=ann&password=pw", header[:]...)
		if r.cookie.Secure != secure {
			t.Errorf("%s: the cookie is %v", header, r.cookie)
		}
	}
	r.wantIn(r.request("POST login", "", "Origin", "http://example.com:8080").Body.String(), "from example.com:8080", "Host $http_host")
	r.cookie, r.entry.LocalName = nil, false
	r.wantIn(r.request("GET queues", "", "X-Forwarded-Proto", "https").Body.String(), "only under an IP address")
}

// TestRefreshReusesLongWalks: a refresh shows new matches at once, and examines few entries.
func TestRefreshReusesLongWalks(t *testing.T) {
	r := newRig(t)
	r.do("XADD s 1-0 name Müller-old", `EVAL "for i = 1, 20000 do redis.call('XADD', 's', '*', 'n', i) end" 0`)
	r.tick = 10 * time.Millisecond
	const path = "queue?key=s&q=m%C3%BCller"
	refresh := func() string { return r.request("GET "+path, "", refreshHeader, "yes").Body.String() }
	r.wantIn(r.page(path), "Müller-old", `data-refresh="1500"`)
	r.do("XADD s * name MÜLLER-new", "XDEL s 1-0", "CONFIG RESETSTAT")
	r.wantIn(refresh(), "Müller-old", "MÜLLER-new")
	r.wantIn(textOf(r.do("INFO commandstats")), "cmdstat_xsearch:calls=2,")
	r.now = r.now.Add(maxReuse)
	if strings.Contains(refresh(), "Müller-old") {
		t.Error("a deleted message stays on the page")
	}
	r.wantIn(r.page("queues"), `no group, <data value="20001">20,001</data> messages`)
}

func TestErrorInPlainGroup(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM", "XADD s 1-0 a b", "XNACK s g FATAL IDS 1 1-0 FORCE ERROR broken")
	r.wantIn(r.page("entry?key=s&id=1-0"), ">broken</pre>", "given up", "XGROUP CFGSET s g VISIBILITY")
}

func TestErrorsAreGroupedByCause(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM MAXDELIVER 1")
	trace := `Traceback (most recent call last):` + strings.Repeat(`\n  File \"bill.py\", line 7\n    bill()`, 9) + `\n`
	for i := range 42 {
		why := []string{trace + "KeyError: amount", trace + "TimeoutError", fmt.Sprint("no address in order ", i)}[min(i, 2)]
		r.do(fmt.Sprintf("XADD s 1-%d f v", i), fmt.Sprintf(`XNACK s g FATAL IDS 1 1-%d FORCE ERROR "%s"`, i, why))
	}
	page := r.page("dead")
	r.wantIn(page, ">no address in order #</span>", ">KeyError: amount</span>",
		">TimeoutError</span>", ">TimeoutError</div>", "cause=TimeoutError")
	if strings.Contains(page, "Traceback") || strings.Contains(page, "other error") {
		t.Error(page)
	}
	const send = "POST do?do=send-back-all&key={s}:dead&cause=no+address+in+order+%23"
	r.wantIn(r.request(send, "back=dead").Body.String(), "BYCAUSE COUNT 40")
	r.request(send, "sure=yes&count=40")
	left := intOf(r.do("XLEN {s}:dead"))
	rows := named(r.do("XSEARCH {s}:dead + TALLY WITHERRORS"), "matches")
	if left != 2 || len(rows.Elems) != 1 {
		t.Errorf("%d letters are left, with the first lines %v", left, rows)
	}
}

func TestCorrectWarnsOfBrokenJSON(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM MAXDELIVER 1", "XADD s 1-0 data [1] n 5", "XNACK s g FATAL IDS 1 1-0 FORCE")
	path := "POST do?do=correct&key={s}:dead&id=" + textOf(at(at(r.do("XRANGE {s}:dead - +"), 0), 0))
	warned := ""
	for i, value := range []string{"[2", "[3", "[3"} {
		page := r.request(path, "field=n&value=five&field=data&value="+value+"&warned="+warned).Body.String()
		if sent := intOf(r.do("XLEN {s}:dead")) == 0; sent != (i == 2) {
			t.Fatalf("try %d: sent is %v", i, sent)
		} else if !sent {
			r.wantIn(page, "“data” is no longer valid JSON", value+"</textarea>")
			warned = regexp.MustCompile(`name="warned" value="(\w*)"`).FindStringSubmatch(page)[1]
		}
	}
}

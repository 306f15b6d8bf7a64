package console

import (
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/executortest"
)

// rig is a server in memory with its console, and a browser.
type rig struct {
	t      *testing.T
	ex     *executor.Executor
	mux    *http.ServeMux
	now    time.Time
	tick   time.Duration // by which each look at the clock moves it on
	entry  Entry
	cookie *http.Cookie
}

func newRig(t *testing.T) *rig {
	st := executortest.Settings(t, "enable-debug-command", "yes")
	log := executortest.OpenLog(t, aof.Options{FS: crashfs.New()})
	journal := aof.NewLocal(log, nil, nil)
	t.Cleanup(func() { _ = journal.Close() })
	r := &rig{t: t, mux: http.NewServeMux(), now: time.Now()}
	r.ex = executortest.New(executor.Options{
		Node: executortest.Node(st), Log: log, Journal: journal,
	})
	r.entry = Entry{Executor: r.ex, LocalName: true}
	c := New(Options{
		Settings: st,
		Disk:     func() (int64, int64, bool) { return 1, 2, true },
		Enter: func(_ *http.Request, use func(Entry)) error {
			use(r.entry)
			return nil
		},
	})
	c.now = func() time.Time {
		r.now = r.now.Add(r.tick)
		return r.now
	}
	c.Register(r.mux)
	go func() { // commands in pieces need ticks
		for ; t.Context().Err() == nil; <-time.After(time.Millisecond) {
			r.ex.Look(func(*session.Node) { r.ex.Tick() })
		}
	}()
	return r
}

// do runs commands as the default user, and returns the last reply.
func (r *rig) do(lines ...string) (reply resp.Value) {
	r.t.Helper()
	client := r.ex.NewClient(executor.ClientOptions{User: session.DefaultUser})
	defer client.Close()
	for _, line := range lines {
		words, _ := resp.SplitWords([]byte(line))
		var err error
		if reply, err = client.Do(r.t.Context(), words...); err != nil || reply.Err() != nil {
			r.t.Fatalf("%s: %s, %v", line, reply, err)
		}
	}
	return reply
}

// request sends "METHOD path" with headers, and keeps the cookie of the answer.
func (r *rig) request(line, body string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(line, " ")
	q := httptest.NewRequestWithContext(r.t.Context(), method, "/"+path, strings.NewReader(body))
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	if r.cookie != nil {
		q.AddCookie(r.cookie)
	}
	w := httptest.NewRecorder()
	r.mux.ServeHTTP(w, q)
	if line := w.Header().Get("Set-Cookie"); line != "" {
		r.cookie, _ = http.ParseSetCookie(line)
	}
	return w
}

func (r *rig) page(path string) string { return r.request("GET "+path, "").Body.String() }

func (r *rig) wantIn(page string, parts ...string) {
	r.t.Helper()
	for _, part := range parts {
		if !strings.Contains(page, part) {
			r.t.Errorf("%q is not in\n%s", part, page)
		}
	}
}

func TestLoginEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		after func(r *rig)
		stays bool
	}{
		"used": {stays: true, after: func(r *rig) {
			r.now = r.now.Add(59 * time.Minute)
			r.page("server")
			r.now = r.now.Add(59 * time.Minute)
		}},
		"only refreshed": {after: func(r *rig) {
			r.now = r.now.Add(59 * time.Minute)
			r.request("GET server", "", refreshHeader, "yes")
			r.now = r.now.Add(2 * time.Minute)
		}},
		"other rights":   {stays: true, after: func(r *rig) { r.do("ACL SETUSER ann -@write") }},
		"switched off":   {after: func(r *rig) { r.do("ACL SETUSER ann off") }},
		"deleted":        {after: func(r *rig) { r.do("ACL DELUSER ann") }},
		"other password": {after: func(r *rig) { r.do("ACL SETUSER ann resetpass >new") }},
		"logged out": {after: func(r *rig) {
			old := r.cookie
			r.request("POST logout", "")
			r.cookie = old
		}},
	} {
		r := newRig(t)
		r.entry.Secure = true
		r.do("ACL SETUSER ann on >pw ~* +@all", "ACL SETUSER default >secret")
		r.request("POST login", "user=ann&password=pw")
		if c := r.cookie; c == nil || !c.HttpOnly || !c.Secure || c.SameSite != http.SameSiteStrictMode {
			t.Fatalf("the cookie is %v", c)
		}
		tt.after(r)
		if code := r.request("GET server", "").Code; (code == http.StatusOK) != tt.stays {
			t.Errorf("%s: status %d", name, code)
		}
	}
}

// TestStrangersChangeNothing: without a password, too, no other site and no link can act.
func TestStrangersChangeNothing(t *testing.T) {
	r := newRig(t)
	r.do("XADD s 1-0 a b")
	const action = "do?do=delete-stream&key=s&sure=yes"
	r.request("GET "+action, "")
	r.request("POST "+action, "", "Sec-Fetch-Site", "same-site")
	r.request("POST "+action, "", "Origin", "http://other.example")
	r.entry.LocalName = false // a name that somebody has pointed at this server
	r.request("POST login", "user=default&password=any")
	r.request("POST "+action, "")
	r.wantIn(r.page("queue?key=s"), "only under an IP address")
	r.entry.LocalName = true
	r.do("CONFIG SET console no")
	r.request("POST "+action, "")
	r.do("CONFIG SET console yes", "ACL SETUSER reader on >pw ~* +@read")
	r.request("POST login", "user=reader&password=pw")
	r.wantIn(r.page(r.request("POST "+action, "").Header().Get("Location")), "NOPERM")
	r.wantIn(r.page("queues?db=1"), "NOPERM")
	r.cookie = nil
	if textOf(r.do("EXISTS s")) != "1" {
		t.Fatal("the stream is gone")
	}
	next := r.request("POST "+action, "back=//other.example/").Header().Get("Location")
	if !strings.HasPrefix(next, "queues?done=") || textOf(r.do("EXISTS s")) != "0" {
		t.Errorf("the owner was led to %s", next)
	}
}

var links = regexp.MustCompile(`<a (?:class="[^"]*" )?href="([a-z][^"]*)"`)

// TestLookingChangesNothing follows all links, in a database other than 0. Each page is there, and
// the data is the same afterwards.
func TestLookingChangesNothing(t *testing.T) {
	r := newRig(t)
	r.do("SELECT 3", `XGROUP CREATE "s\xff" g 0 MKSTREAM VISIBILITY 1h BACKOFF 1h KEYFIELD a KEYORDER yes`,
		`XADD "s\xff" 1-0 a 1`, `XADD "s\xff" 2-0 a 2`, `XADD "s\xff" 3-0 a 3`, `XADD "s\xff" 4-0 a 3`, `XADD "s\xff" DELAY 1h * a 5`,
		`XREADGROUP GROUP g c STREAMS "s\xff" >`, `XNACK "s\xff" g FATAL IDS 1 1-0 ERROR "e\xff"`,
		`XNACK "s\xff" g FAIL IDS 1 2-0 ERROR e`, `XSCHEDULE SET "s\xff" n CRON @yearly * a b`)
	before := textOf(r.do("DEBUG DIGEST"))
	seen, reached := map[string]bool{"queues": true}, map[string]bool{}
	for todo := []string{"queues"}; len(todo) > 0; todo = todo[1:] {
		w := r.request("GET "+todo[0], "")
		if page := w.Body.String(); w.Code != http.StatusOK || strings.Contains(page, "failed problem") {
			t.Errorf("%s: %d\n%s", todo[0], w.Code, page)
		}
		reached[strings.Split(todo[0], "?")[0]] = true
		for _, m := range links.FindAllStringSubmatch(w.Body.String(), -1) {
			if link := html.UnescapeString(m[1]); !seen[link] && link != "queues?login" {
				seen[link], todo = true, append(todo, link)
			}
		}
	}
	if len(reached) != len(pages)+1 || textOf(r.do("DEBUG DIGEST")) != before {
		t.Errorf("the links lead to %v, or the data has changed", reached)
	}
}

func TestListsHavePages(t *testing.T) {
	r := newRig(t)
	for i := range 250 {
		n := strconv.Itoa(i + 1)
		r.do("XADD q"+n+" 1-0 a b", "XADD s "+n+"000-0 a b", "XADD s DELAY 1h * a b")
	}
	r.do("XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >")
	next := regexp.MustCompile(`href="([^"]*)">(?:Next|Older) →`)
	for first, row := range map[string]string{
		"queues?q=q":          `<th scope="row">`,
		"queue?key=s":         `name="id"`,
		"group?key=s&group=g": `name="id"`,
		"later?key=s":         `name="by"`,
	} {
		var counts []string
		for link := []string{"", first}; link != nil; {
			page := r.page(html.UnescapeString(link[1]))
			counts, link = append(counts, strconv.Itoa(strings.Count(page, row))), next.FindStringSubmatch(page)
		}
		if got := strings.Join(counts, " "); got != "100 100 50" {
			t.Errorf("%s: the pages have %s rows", first, got)
		}
	}
	if page := r.page("queue?key=s&at=1970-01-01T01:00:02&zone=-60"); strings.Count(page, `name="id"`) != 2 {
		t.Errorf("up to the second 2:\n%s", page)
	}
}

// TestLongSearchSaysSo: a search that runs out of time leads on, and never claims that nothing
// matches.
func TestLongSearchSaysSo(t *testing.T) {
	r := newRig(t)
	for _, key := range []string{"a", "b"} {
		r.do(`EVAL "for i = 1, 12000 do redis.call('XADD', '{` + key +
			`}:dead', '*', 'n', 'x' .. i .. 'y', 'dlq-stream', '` + key + `', 'dlq-group', 'g', ` +
			`'dlq-consumer', 'c', 'dlq-id', '1-0', 'dlq-deliveries', 1, 'dlq-reason', 'fatal', 'dlq-at', 1) end" 0`)
	}
	r.tick = time.Second
	r.wantIn(r.page("dead"), `<data value="24000">`)
	page := r.page("dead?q=x1y")
	r.wantIn(page, "Nothing found so far")
	next := regexp.MustCompile(`(?:Go on in</span> <a href="([^"]*)"|href="([^"]*)" data-continue)`)
	for link := next.FindStringSubmatch(page); link != nil; link = next.FindStringSubmatch(page) {
		page = r.page(html.UnescapeString(link[1] + link[2]))
	}
	r.wantIn(page, "<bdi>x1y</bdi>", `Looked through <data value="12000">`)
}

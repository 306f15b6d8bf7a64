package console

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
)

// pageRows is the length of a list on one page.
const pageRows = 100

// visit is one request. Templates use its exported fields and methods.
type visit struct {
	User     string
	LoggedIn bool // the user has logged in with the form
	DB       string
	Problems []string // what could not be asked, and why
	Warnings []string // warnings of XPOLICY EXPLAIN and INFO checks

	console   *Console
	ctx       context.Context
	request   *http.Request
	entry     Entry
	began     time.Time
	client    *executor.Client
	others    map[string]*remote // by the id of the node
	waited    bool               // the visit has waited for a node or an election
	noRefresh bool               // the page does not refresh itself
}

func (c *Console) newVisit(ctx context.Context, r *http.Request, e Entry) *visit {
	e.Client.RESP3 = true
	return &visit{
		console: c,
		ctx:     ctx,
		request: r,
		entry:   e,
		began:   c.now(),
		DB:      cmp.Or(r.Form.Get("db"), "0"),
		others:  map[string]*remote{},
	}
}

func (v *visit) close() {
	if v.client != nil {
		v.client.Close()
	}
	for _, r := range v.others {
		r.close()
	}
}

// param returns a parameter that a link of the console has written.
func (v *visit) param(name string) string { return unescape(v.request.Form.Get(name)) }

// typed returns a parameter that the user has typed, rather than one from a link.
func (v *visit) typed(name string) string { return strings.TrimSpace(v.request.Form.Get(name)) }

func (v *visit) has(name string) bool { return v.request.Form.Has(name) }

// number returns a parameter that is a count, 0 if it is none.
func (v *visit) number(name string) int64 {
	n, _ := strconv.ParseInt(v.request.Form.Get(name), 10, 32)
	return max(n, 0)
}

// Typed returns a parameter unchanged, to fill in a form.
func (v *visit) Typed(name string) string { return v.request.Form.Get(name) }

// NowMS returns the time of the visit.
func (v *visit) NowMS() int64 { return v.began.UnixMilli() }

// Link returns the address of a page. pairs are the names and values of its parameters.
func (v *visit) Link(page string, pairs ...string) string {
	return address(page, v.query(pairs))
}

func (v *visit) query(pairs []string) url.Values {
	query := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		query.Add(pair[0], escape(pair[1]))
	}
	if v.DB != "0" && !query.Has("db") {
		query.Set("db", v.DB)
	}
	return query
}

// Here returns the address of this page, with other values for some parameters. An empty value
// takes a parameter away.
func (v *visit) Here(pairs ...string) string {
	query := maps.Clone(v.request.URL.Query())
	query.Del("done")
	query.Del("login")
	for pair := range slices.Chunk(pairs, 2) {
		query.Set(pair[0], escape(pair[1]))
		if pair[1] == "" {
			query.Del(pair[0])
		}
	}
	return address(cmp.Or(strings.TrimPrefix(v.request.URL.Path, "/"), "queues"), query)
}

// back returns the page that a form was on.
func (v *visit) back() string { return v.ownPage(v.request.Form.Get("back")) }

// ownPage adds parameters to an address if it is a page of the console. For any other address it
// returns the first page.
func (v *visit) ownPage(link string, pairs ...string) string {
	page, text, _ := strings.Cut(link, "?")
	query, err := url.ParseQuery(text)
	if pages[page] == nil || err != nil {
		page, query = "queues", v.query(nil)
	}
	for pair := range slices.Chunk(pairs, 2) {
		query.Set(pair[0], pair[1])
	}
	return address(page, query)
}

func address(page string, query url.Values) string {
	if len(query) == 0 {
		return page
	}
	return page + "?" + query.Encode()
}

// upgraded reports whether all nodes know the options NOCASE and WITHERRORS.
func (v *visit) upgraded() bool { return v.hasLevel(4) }

// hasLevel reports whether all nodes have a feature level.
func (v *visit) hasLevel(level int) bool {
	t := v.topology()
	return t == nil || !t.Behind() || t.Level >= level
}

// may reports whether the user may run a command.
func (v *visit) may(words ...string) bool { return v.client.Allowed(words...) }

// here runs a command on this node. It notes a failure as a problem, and returns an empty value.
func (v *visit) here(words ...string) resp.Value { return v.noting(v.client.Do(v.ctx, words...)) }

// ask is like here, on the node that leads key.
func (v *visit) ask(key string, words ...string) resp.Value { return v.noting(v.send(key, words)) }

// askIfAllowed is like ask, for a part of a page that is left out if the user lacks the permission.
func (v *visit) askIfAllowed(key string, words ...string) resp.Value {
	if !v.may(words...) {
		return resp.Value{}
	}
	return v.ask(key, words...)
}

func (v *visit) noting(reply resp.Value, err error) resp.Value {
	err = cmp.Or(err, reply.Err())
	if err != nil {
		v.problem(err)
		return resp.Value{}
	}
	return reply
}

// maxProblems bounds the problems that a page shows.
const maxProblems = 5

func (v *visit) problem(err error) {
	text := err.Error()
	if code(err) == "LOADING" || errors.Is(err, executor.ErrClientClosed) {
		text, v.waited = "The server is loading its data, or stopping.", true
	}
	if !slices.Contains(v.Problems, text) && len(v.Problems) < maxProblems {
		v.Problems = append(v.Problems, text)
	}
}

// code returns the first word of an error reply, "" for any other error.
func code(err error) string {
	if e, ok := errors.AsType[resp.Error](err); ok {
		return e.Code()
	}
	return ""
}

// named returns the value of a name in a reply that is a map, an empty value if it has none.
func named(reply resp.Value, name string) resp.Value {
	for i := 1; i < len(reply.Elems); i += 2 {
		if string(reply.Elems[i-1].Text) == name {
			return reply.Elems[i]
		}
	}
	return resp.Value{}
}

// at returns an element of a reply, an empty value if it has too few.
func at(reply resp.Value, i int) resp.Value {
	if i < len(reply.Elems) {
		return reply.Elems[i]
	}
	return resp.Value{}
}

func textOf(reply resp.Value) string { return string(reply.Text) }

func intOf(reply resp.Value) int64 {
	n, _ := reply.Int()
	return n
}

// paging is the position of a page in a numbered list.
type paging struct {
	First, Last    int // numbers of the rows shown, from 1
	Before, Behind string
}

// pageOf returns the rows that the parameter `name` asks for.
func pageOf[T any](v *visit, name string, rows []T) ([]T, paging) {
	n := min(int(v.number(name)), max(len(rows)-1, 0)/pageRows)
	p := paging{First: n*pageRows + 1, Last: min(len(rows), (n+1)*pageRows)}
	if n > 0 {
		p.Before = v.Here(name, strconv.Itoa(n-1))
	}
	if p.Last < len(rows) {
		p.Behind = v.Here(name, strconv.Itoa(n+1))
	}
	return rows[p.First-1 : p.Last], p
}

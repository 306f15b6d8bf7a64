package console

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"sync"
	"time"

	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/settings"
)

//go:embed templates static
var files embed.FS

// templates parses the templates when the first page is requested.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(textFuncs).ParseFS(files, "templates/*.html"))
})

// Options are what a Console is built from.
type Options struct {
	// Enter calls use if the request's connection may be served. Otherwise it returns the reason.
	Enter    func(r *http.Request, use func(Entry)) error
	Settings *settings.Settings
	Certs    *certs.Store // for connections to other nodes; nil: no TLS
	Disk     func() (free, size int64, ok bool)
}

// Entry connects one request to the server.
type Entry struct {
	Executor  *executor.Executor
	Client    executor.ClientOptions // without a user
	Secure    bool                   // the connection is encrypted
	LocalName bool                   // the request names the server by an address, or as localhost
}

// Console answers the requests of browsers. Its methods are safe from any goroutine.
type Console struct {
	options Options
	now     func() time.Time
	logins  tokenCache[login]
	notices tokenCache[notice]

	searches  walks[searchResult]
	tallies   walks[deadSummary]
	groups    walks[[]groupFigures]
	histories walks[[]event]
}

// New returns a Console.
func New(o Options) *Console { return &Console{options: o, now: time.Now} }

// pages has the function that builds each page, by its path. The path also names its template.
var pages = map[string]func(*visit) any{
	"queues": queuesPage, "queue": queuePage, "entry": entryPage, "group": groupPage,
	"dead": deadPage, "later": laterPage, "schedule": schedulePage, "server": serverPage, "correct": correctPage,
}

// Limits of a request.
const (
	lookTime   = 15 * time.Second
	actTime    = 10 * time.Minute // sending back millions of dead letters takes minutes
	answerTime = time.Minute
	formBytes  = 4 << 20
)

// contentPolicy lets a page use only the console's own files, and keeps it out of frames.
const contentPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Register adds all paths of the console to mux, except for that of Home.
func (c *Console) Register(mux *http.ServeMux) {
	for name := range pages {
		mux.Handle("GET /"+name, c.guard(c.serve(func(v *visit) answer { return v.show(name) })))
	}
	mux.Handle("GET /value", c.guard(c.serve(downloadValue)))
	mux.Handle("POST /do", c.guard(c.serve(act)))
	mux.Handle("POST /login", c.guard(c.serve(nil)))
	mux.Handle("POST /logout", c.guard(c.serve(logOut)))
	mux.Handle("GET /static/{file}", c.guard(http.FileServerFS(files)))
}

// Home answers with the first page.
func (c *Console) Home(w http.ResponseWriter, r *http.Request) {
	c.guard(c.serve(func(v *visit) answer { return v.show("queues") })).ServeHTTP(w, r)
}

// guard refuses all requests if the console is off, and otherwise forms that come from another
// site.
func (c *Console) guard(next http.Handler) http.Handler {
	protection := http.NewCrossOriginProtection()
	protection.SetDenyHandler(http.HandlerFunc(refuseOrigin))
	next = protection.Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !c.options.Settings.Console() {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Security-Policy", contentPolicy)
		w.Header().Set("Referrer-Policy", "same-origin")
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		next.ServeHTTP(w, r)
	})
}

// answer is a response that is not sent yet. It has either a location or a body.
type answer struct {
	status   int // 0: OK
	location string
	body     []byte
	download bool // the body is a file, not a page
	cookie   *http.Cookie
}

// serve returns a handler that calls build for a user who is logged in. With a nil build, the
// request is a login. The answer is sent afterwards, so a slow browser ties up no client of the
// server.
func (c *Console) serve(build func(*visit) answer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, formBytes)
		if err := r.ParseForm(); err != nil {
			if _, large := errors.AsType[*http.MaxBytesError](err); large {
				err = errors.New("it has more than " + size(formBytes) + ". Send such a message with a client")
			}
			http.Error(w, "the form cannot be read: "+err.Error(), http.StatusBadRequest)
			return
		}
		parent, within := r.Context(), lookTime
		if r.Method == http.MethodPost { // an action goes on if the browser leaves
			parent, within = context.WithoutCancel(parent), actTime
		}
		ctx, cancel := context.WithTimeout(parent, within)
		defer cancel()
		var a answer
		err := c.options.Enter(r, func(e Entry) {
			v := c.newVisit(ctx, r, e)
			defer v.close()
			a = v.enter(build)
		})
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		a.send(w)
	})
}

func (a *answer) send(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerTime)) // connections support deadlines
	if a.cookie != nil {
		http.SetCookie(w, a.cookie)
	}
	switch {
	case a.location != "":
		w.Header().Set("Location", a.location) // relative, so that a proxy may add a prefix
		a.status = http.StatusSeeOther
	case a.download:
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Disposition", `attachment; filename="value.bin"`)
	default:
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
	}
	w.WriteHeader(cmp.Or(a.status, http.StatusOK))
	_, _ = w.Write(a.body) // the browser may be gone
}

// frame is what a template gets.
type frame struct {
	*visit
	Name   string // name of the template
	Page   any
	Notice *notice
}

// show builds a page.
func (v *visit) show(name string) answer {
	f := frame{visit: v, Name: name, Page: pages[name](v)}
	if n, ok := v.console.notices.get(v.param("done"), v.began, false); ok && n.user == v.User {
		f.Notice = &n
	}
	return f.render()
}

func (f *frame) render() answer {
	var b bytes.Buffer
	for _, part := range []string{"top", f.Name + ".html", "bottom"} {
		if err := templates().ExecuteTemplate(&b, part, f); err != nil {
			panic(err) // a template does not fit its page
		}
	}
	return answer{body: b.Bytes()}
}

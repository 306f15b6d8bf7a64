package console

import (
	"cmp"
	"net"
	"net/http"
	"strings"

	"github.com/streamd/streamd/server/session"
)

// login is a browser that has given the password of a user.
type login struct {
	user      string
	passwords string // see passwordsOf; the login ends when they change
}

// refreshHeader marks a request that a page has made by itself. It does not prolong a login.
const refreshHeader = "X-Refresh"

// passwordsOf returns the hashes of a user's passwords, "" if the user needs none. ok is false if
// the user does not exist or is switched off.
func (v *visit) passwordsOf(name string) (hashes string, ok bool) {
	v.entry.Executor.Look(func(n *session.Node) {
		if u := n.User(name); u != nil && u.Enabled() {
			ok = true
			if !u.NoPass() {
				hashes = "#" + strings.Join(u.Passwords(), "#")
			}
		}
	})
	return hashes, ok
}

// cookie returns the cookie that holds a token. Its name has the port, because browsers send a
// cookie to all ports of a host.
func (v *visit) cookie(token string) *http.Cookie {
	_, port, _ := net.SplitHostPort(v.request.Host) // "" for the usual port
	return &http.Cookie{
		Name:     "streamd" + port,
		Value:    token,
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
		Secure:   v.entry.Secure || cameOverHTTPS(v.request),
	}
}

func (v *visit) token() string {
	if c, err := v.request.Cookie(v.cookie("").Name); err == nil {
		return c.Value
	}
	return ""
}

// enter authenticates the request, and calls build for its user. If nobody is logged in, it answers
// with the login form. With a nil build, the request is the submitted login form.
func (v *visit) enter(build func(*visit) answer) answer {
	options := v.entry.Client
	if l, ok := v.console.logins.get(v.token(), v.began, !v.refreshes()); ok && build != nil {
		if hashes, on := v.passwordsOf(l.user); on && hashes == l.passwords {
			options.User, v.LoggedIn = l.user, true
		} else {
			v.console.logins.forget(v.token())
		}
	}
	v.client = v.entry.Executor.NewClient(options)
	if build == nil {
		return v.logIn()
	}
	user := v.client.User()
	if user == "" || v.request.Form.Has("login") {
		return v.loginForm("")
	}
	if why := v.foreign(user); why != "" {
		return v.loginForm(why)
	}
	v.User = user
	if v.DB != "0" {
		v.here("SELECT", v.DB)
		if len(v.Problems) > 0 {
			return (&frame{visit: v, Name: "refused"}).render()
		}
	}
	return build(v)
}

// foreign returns why a request must not act for a user, "" if it may. Any web page can make its
// own host name resolve to this server (DNS rebinding), and only a password keeps it out then.
func (v *visit) foreign(user string) (why string) {
	if hashes, _ := v.passwordsOf(user); hashes != "" || v.entry.LocalName || v.entry.Secure {
		return ""
	}
	return "Without a password the console answers only under an IP address or as localhost. " +
		"Use one of these, or a user who has a password."
}

func (v *visit) loginForm(why string) answer {
	if why != "" {
		v.Problems = []string{why}
	}
	back := v.Here()
	if v.request.Method == http.MethodPost {
		back = v.back()
	}
	a := (&frame{visit: v, Name: "login", Page: back}).render()
	a.status = http.StatusForbidden
	return a
}

// logIn checks a password as AUTH does, so failures are counted and delayed like those of clients.
func (v *visit) logIn() answer {
	user := cmp.Or(v.typed("user"), session.DefaultUser)
	hashes, _ := v.passwordsOf(user) // before AUTH, so that a change in between ends the login
	if reply, err := v.client.Do(v.ctx, "AUTH", user, v.request.Form.Get("password")); err != nil || reply.Err() != nil {
		return v.loginForm("The name or the password is wrong, or the user is switched off.")
	}
	if why := v.foreign(user); why != "" {
		return v.loginForm(why)
	}
	v.console.logins.forget(v.token())
	next := answer{location: v.back()}
	if v.Unsent() != nil {
		v.User, v.LoggedIn = user, true
		next = v.showFormAgain(&notice{Text: "Nothing was done yet, because the login had ended. Send the form again."})
	}
	next.cookie = v.cookie(v.console.logins.put(login{user, hashes}, v.began))
	return next
}

func logOut(v *visit) answer {
	v.console.logins.forget(v.token())
	gone := v.cookie("")
	gone.MaxAge = -1
	return answer{location: "queues", cookie: gone}
}

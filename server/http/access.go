package http

import (
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/console"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// refusal says why a request is refused.
type refusal struct {
	status int
	reason string
}

// ask calls see with a client that has the permissions of the request's user. It returns a refusal
// if that user may not run command. see must be quick, because it blocks the switch of executors at
// the end of loading.
func (s *Server) ask(r *http.Request, command []string, see func(*executor.Client)) *refusal {
	s.mu.RLock()
	defer s.mu.RUnlock()
	client, refused := s.enter(r)
	if refused != nil {
		return refused
	}
	return use(client, command, see)
}

// askWithoutLogin calls see with a client that has all permissions, for requests that need no
// login. see must show only what metrics-without-login allows.
func (s *Server) askWithoutLogin(see func(*executor.Client)) *refusal {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return use(s.source.Executor.NewClient(executor.ClientOptions{Trusted: true}), metricsCommand(), see)
}

// use calls the function `see` if the client may run the command, and then closes the client.
func use(client *executor.Client, command []string, see func(*executor.Client)) *refusal {
	defer client.Close()
	switch err := client.May(command...); {
	case err == nil:
		see(client)
		return nil
	case errors.Is(err, executor.ErrClientClosed): // the server changes its executor, or ends
		return &refusal{http.StatusServiceUnavailable, "ask again in a moment"}
	case errors.Is(err, resp.ErrNoAuth):
		return &refusal{http.StatusUnauthorized, "give the name and the password of a user, as for commands"}
	default:
		return &refusal{http.StatusForbidden, err.Error()}
	}
}

// admit returns the options of a client for a request, or a refusal if its connection may not be
// served. unguarded reports that protected mode stands in for a password.
func (s *Server) admit(r *http.Request) (o executor.ClientOptions, unguarded bool, refused *refusal) {
	c := connOf(r)
	st, cert := s.options.Settings, c.certificate()
	o = executor.ClientOptions{From: r.RemoteAddr, Local: isLoopback(r.RemoteAddr)}
	certified := false
	s.source.Executor.Look(func(n *session.Node) {
		unguarded, certified = n.Protected(), st.TLS().Clients == certs.AuthRequired
	})
	switch {
	case c.secure == nil && st.Port() == 0 && st.TLSPort() != 0:
		refused = &refusal{http.StatusForbidden, "this server speaks TLS only (port 0): ask with https"}
	case c.secure != nil && cert == nil && certified:
		refused = &refusal{http.StatusForbidden, "clients have to show a certificate (tls-auth-clients yes)"}
	case unguarded && !o.Local:
		refused = &refusal{
			http.StatusForbidden,
			"protected mode: without a password only this machine itself is answered. Set requirepass, or protected-mode no",
		}
	case cert != nil && st.CertificateUsers():
		o.Certificate = cert.Subject.CommonName
	}
	return o, unguarded, refused
}

// enterConsole implements console.Options.Enter.
func (s *Server) enterConsole(r *http.Request, use func(console.Entry)) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	o, _, refused := s.admit(r)
	if refused != nil {
		return errors.New(refused.reason)
	}
	use(console.Entry{Executor: s.source.Executor, Client: o, Secure: connOf(r).secure != nil, LocalName: isLocalName(r.Host)})
	return nil
}

// enter returns a client with the permissions of the request's user, or a refusal if the user may
// not log in.
func (s *Server) enter(r *http.Request) (*executor.Client, *refusal) {
	o, unguarded, refused := s.admit(r)
	if refused != nil {
		return nil, refused
	}
	user, password, named := r.BasicAuth()
	if unguarded && !named && !isLocalName(r.Host) {
		// The request may come from a browser on this machine: any web page can make its own host
		// name resolve to this address (DNS rebinding).
		return nil, &refusal{
			http.StatusForbidden,
			"without a password ask by address or as localhost, not as " + resp.Printable(r.Host, ""),
		}
	}
	client := s.source.Executor.NewClient(o)
	if !named {
		return client, nil
	}
	words := []string{"AUTH", user, password}
	if user == "" {
		words = []string{"AUTH", password}
	}
	reply, err := client.Do(r.Context(), words...)
	if err == nil {
		err = reply.Err()
	}
	if err != nil {
		client.Close()
		return nil, &refusal{http.StatusUnauthorized, err.Error()}
	}
	return client, nil
}

// write answers a request with the refusal.
func (f *refusal) write(w http.ResponseWriter) {
	if f.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Basic realm="streamd", charset="UTF-8"`)
	}
	http.Error(w, f.reason, f.status)
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

// isLocalName reports whether a Host header is an IP address, or a localhost name that no outsider
// can control.
func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") || net.ParseIP(strings.Trim(host, "[]")) != nil
}

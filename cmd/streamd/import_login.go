package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/importer"
	"github.com/streamd/streamd/internal/textfile"
	"github.com/streamd/streamd/resp"
)

// dial connects to another server with the same login. An error about the login names the server
// and the flags, because an import has two of each.
func (a *asker) dial(ctx context.Context, addr string) (net.Conn, error) {
	other := a.another(addr)
	other.ctx = ctx
	err := other.connect()
	if errors.As(err, new(resp.Error)) {
		err = fmt.Errorf("%w (its login comes from --%suser and --%[2]spassword, or %s)", err, a.flags.prefix, a.flags.variable())
	} else if err == nil && a.password == "" {
		if _, err = other.do("PING"); errors.As(err, new(passwordError)) {
			err = passwordError{fmt.Errorf("%s asks for a password: give --%spassword, or set %s", addr, a.flags.prefix, a.flags.variable())}
		} else if errors.As(err, new(resp.Error)) && !strings.Contains(err.Error(), "DENIED") {
			err = nil // the server is loading, or the user may not run PING
		}
	}
	if err != nil {
		other.close()
		return nil, err
	}
	return other.conn, nil
}

// masters returns the masters that the server watches, and none if it is no Sentinel. A Sentinel
// has the password that the flags name, or the login of its master, or none.
func (a *asker) masters(password string) ([]importer.Master, error) {
	sentinel := *a
	sentinel.user, sentinel.password = "", password
	if password != "" {
		all, err := importer.Masters(a.ctx, sentinel.dial, a.addr)
		if refusal := resp.Error(""); errors.As(err, &refusal) {
			err = fmt.Errorf("%s refuses --sentinel-password: %w", a.addr, refusal)
		}
		return all, err
	}
	all, err := importer.Masters(a.ctx, a.dial, a.addr)
	if errors.As(err, new(resp.Error)) && a.password != "" {
		if open, _ := importer.Masters(a.ctx, sentinel.dial, a.addr); open != nil { // else err says more
			return open, nil
		}
	}
	if errors.As(err, new(passwordError)) || err != nil && strings.Contains(err.Error(), "WRONGPASS") {
		err = fmt.Errorf("%w; a Sentinel with a password of its own needs --sentinel-password", err)
	}
	return all, err
}

// turnToMaster goes on with the master, if the address is that of a Sentinel.
func (a *asker) turnToMaster(password string) error {
	all, err := a.masters(password)
	if err != nil || len(all) == 0 {
		return err
	}
	if len(all) > 1 {
		var names []string
		for _, m := range all {
			names = append(names, m.Name+" at "+m.Addr)
		}
		return fmt.Errorf("%s is a Sentinel of %s: give the address of one of them", a.addr, strings.Join(names, ", "))
	}
	a.network, a.addr = "", all[0].Addr
	return nil
}

// forFollower returns the TLS flags with the contents of their files, which a follower on another
// machine cannot read. It returns nil without --tls.
func (l *login) forFollower() (*importer.SourceTLS, error) {
	if !l.tls {
		return nil, nil
	}
	var failed error
	read := func(file string) string {
		if file == "" {
			return ""
		}
		text, err := textfile.ReadPEM(file, maxPEMBytes)
		failed = errors.Join(failed, err)
		return string(text)
	}
	s := &importer.SourceTLS{Cert: read(l.cert), Key: read(l.key), Name: l.sni, Insecure: l.insecure}
	if !l.insecure {
		s.Authority = read(l.authority)
	}
	return s, failed
}

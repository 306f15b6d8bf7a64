package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/settings"
)

// target says which server a probe asks: the one at --addr, or the one that a configuration file
// and the environment describe. In the second case the user need not give an address or a password.
type target struct {
	login
	addr   string
	within time.Duration // value of --timeout; a value set before define is the default
}

func (t *target) define(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.addr, "addr", "", "ask the server at `HOST:PORT` (default: the one that FILE.conf and STREAMD_… describe)")
	cmd.Flags().DurationVar(&t.within, "timeout", cmp.Or(t.within, 5*time.Second), "give up after this time")
	t.login.define(cmd)
}

// find returns a connection to the server. The caller must call done.
func (t *target) find(args []string) (a *asker, done func(), err error) {
	secure, err := t.config()
	if err != nil {
		return nil, nil, err
	}
	a = &asker{addr: t.addr, user: t.user, password: t.password, secure: secure}
	switch {
	case t.addr == "":
		if err := a.own(args); err != nil {
			return nil, nil, err
		}
	case len(args) > 0:
		return nil, nil, usageError{errors.New("give --addr or a configuration file")}
	default:
		if _, _, err := net.SplitHostPort(t.addr); err != nil {
			return nil, nil, usageError{fmt.Errorf("%q is not an address: give HOST:PORT", t.addr)}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), t.within)
	a.ctx = ctx
	return a, func() {
		a.close()
		cancel()
	}, nil
}

// own finds the server that the settings describe.
func (a *asker) own(args []string) error {
	from := settings.Sources{Environ: os.Environ()}
	if len(args) > 0 {
		from.File = args[0]
	}
	st, _, err := settings.Read(from)
	if err != nil {
		return usageError{err}
	}
	if a.password == "" {
		a.password = st.RequirePass()
	}
	port := st.Port()
	switch {
	case port == 0 && st.TLSPort() != 0:
		port = st.TLSPort()
		if a.secure == nil {
			a.secure, err = ownTLS(st)
		}
	case port == 0:
		a.network, a.addr = "unix", st.UnixSocket()
		return nil
	}
	a.addr = net.JoinHostPort(reachable(st.Bind()), strconv.Itoa(port))
	return err
}

// reachable returns the address at which this machine can reach a server with this bind setting.
func reachable(bind []string) string {
	if len(bind) == 0 {
		return "127.0.0.1"
	}
	switch host := bind[0]; host {
	case "*", "0.0.0.0", "-*":
		return "127.0.0.1"
	case "::", "::*", "-::*", "-::":
		return "::1"
	default:
		if host[0] == '-' {
			return host[1:]
		}
		return host
	}
}

// ownTLS returns the TLS configuration for connecting to a server whose certificate is in the
// settings. The server must present exactly that certificate. The names in it are not checked.
func ownTLS(st *settings.Settings) (*tls.Config, error) {
	store, err := certs.Open(st.TLS(), slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, usageError{err}
	}
	config := store.Client().Clone()
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if bytes.Equal(state.PeerCertificates[0].Raw, store.Server().Certificates[0].Certificate[0]) {
			return nil
		}
		return errors.New("the server shows another certificate than that of tls-cert-file")
	}
	return config, nil
}

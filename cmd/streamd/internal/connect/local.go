package connect

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/settings"
)

// addressVariable matches the variables that say how to reach a server. The others may be valid
// only together with that server's flags.
var addressVariable = regexp.MustCompile(`^STREAMD_(PORT|BIND|UNIXSOCKET|REQUIREPASS|TLS_)`)

// URLVariable names the server for all tools, in any form that ParseAddress reads.
const URLVariable = "STREAMD_URL"

// settingsNameServer reports whether variables of a server's settings give an address. Our image
// always binds to wildcards, also where it runs only a tool, so these count only for a probe.
func settingsNameServer(probe bool) bool {
	return slices.ContainsFunc([]string{"PORT", "TLS_PORT", "BIND", "UNIXSOCKET"}, func(name string) bool {
		value := strings.TrimSpace(os.Getenv(settings.EnvPrefix + name))
		if name == "BIND" && !probe {
			return slices.ContainsFunc(strings.Fields(value), namesHost)
		}
		return value != "" && !strings.HasPrefix(value, "tcp://") // Kubernetes sets these for a service "streamd"
	})
}

// namesHost reports whether an address of the bind setting is not a wildcard.
func namesHost(address string) bool {
	return reachable([]string{address}) == strings.TrimPrefix(address, "-")
}

// findLocal finds the server that the settings describe.
func (e *Endpoint) findLocal(file string) error {
	st, _, err := settings.Load(file, os.Environ(), nil)
	if err != nil && file == "" {
		st, _, err = settings.Load("", slices.DeleteFunc(os.Environ(), func(v string) bool { return !addressVariable.MatchString(v) }), nil)
	}
	if err != nil {
		return err
	}
	e.Password = cmp.Or(e.Password, st.RequirePass())
	port := st.Port()
	switch {
	case port == 0 && st.TLSPort() != 0:
		port = st.TLSPort()
		if e.TLSConfig == nil {
			e.TLSConfig, err = ownTLS(st)
		}
	case port == 0:
		e.Network, e.Addr = "unix", st.UnixSocket()
		return nil
	}
	e.Addr = net.JoinHostPort(reachable(st.Bind()), strconv.Itoa(port))
	return err
}

// reachable returns the address at which this machine can reach a server with this bind setting.
func reachable(bind []string) string {
	if len(bind) == 0 {
		return "127.0.0.1"
	}
	switch host := strings.TrimPrefix(bind[0], "-"); host {
	case "*", "0.0.0.0":
		return "127.0.0.1"
	case "::", "::*":
		return "::1"
	default:
		return host
	}
}

// ownTLS returns the TLS configuration for connecting to a server whose certificate is in the
// settings. The server must present exactly that certificate. The names in it are not checked.
func ownTLS(st *settings.Settings) (*tls.Config, error) {
	store, err := certs.Open(st.TLS(), slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	config := store.Client().Clone()
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if bytes.Equal(state.PeerCertificates[0].Raw, store.Server().Certificates[0].Certificate[0]) {
			return nil
		}
		return errors.New("the server's certificate differs from the one in tls-cert-file")
	}
	return config, nil
}

package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/http"
	"github.com/streamd/streamd/server/loop"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

func (s *Server) listen(node *session.Node, loops int) error {
	node.Environment = s.environment
	for i := range loops {
		l, err := loop.New(s.executor, node, s.settings, s.logger, i == 0)
		if err != nil {
			return err
		}
		s.loops = append(s.loops, l)
	}
	err := s.fitClients()
	if err != nil {
		return err
	}
	bind := s.settings.Bind()
	s.listener, err = loop.Listen(s.loops, addresses(bind, s.settings.Port()),
		s.settings.UnixSocket(), os.FileMode(s.settings.UnixSocketPerm()), s.logger)
	if err != nil {
		return err
	}
	if s.settings.TLSPort() != 0 {
		if err := s.listenTLS(); err != nil {
			return err
		}
	}
	if err := s.listener.ListenSentinel(addresses(bind, s.settings.SentinelPort()), s.settings.SentinelTLS()); err != nil {
		return fmt.Errorf("sentinel-port: %w", err)
	}
	err = s.listener.ListenStandalone(addresses(bind, s.settings.StandalonePort()), s.settings.StandaloneTLS(), s.clientDescriptors())
	if err != nil {
		return fmt.Errorf("standalone-port: %w", err)
	}
	return s.listenHTTP()
}

// listenTLS opens the port for clients with TLS.
func (s *Server) listenTLS() (err error) {
	if s.certs, err = certs.Open(s.settings.TLS(), s.logger); err != nil {
		return fmt.Errorf("tls-port %d: %w", s.settings.TLSPort(), err)
	}
	watching, stop := context.WithCancel(context.Background())
	s.forgetCerts = stop
	go s.certs.Watch(watching)
	return s.listener.ListenTLS(addresses(s.settings.Bind(), s.settings.TLSPort()), s.certs)
}

// listenHTTP opens the port of the console and of monitoring.
func (s *Server) listenHTTP() (err error) {
	where := addresses(s.settings.Bind(), s.settings.HTTPPort())
	if s.opensConsolePort() {
		where = addresses([]string{loopback}, s.consolePort)
	}
	if len(where) == 0 {
		return nil
	}
	s.monitor, err = http.Listen(where, http.Options{
		Settings: s.settings,
		Certs:    s.certs,
		Logger:   s.logger,
		Source:   http.Source{Executor: s.executor},
	})
	if err != nil && s.opensConsolePort() {
		s.logger.Info("the console is off: set http-port to give it another port", "err", err)
		return nil
	}
	return err
}

const loopback = "127.0.0.1"

// minConsoleFiles is the lowest limit of open files at which the server opens the console's default
// port.
const minConsoleFiles = 1024

// opensConsolePort reports whether Options.ConsolePort is used. It is used only if clients can
// reach the server at 127.0.0.1 without TLS, so that the console lets in nobody who was kept out.
func (s *Server) opensConsolePort() bool {
	st := s.settings
	if s.consolePort == 0 || st.HTTPPortGiven() || !st.Console() || st.Port() == 0 {
		return false
	}
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) == nil && l.Cur < minConsoleFiles {
		return false
	}
	return slices.ContainsFunc(st.Bind(), func(word string) bool {
		host := bindHost(word)
		return host == loopback || host == "localhost" || covers(host, loopback)
	})
}

// replace gives the monitoring interface a new source. It calls change to build that source while
// no request uses the old one.
func (s *Server) replace(change func() http.Source) {
	if s.monitor == nil {
		change()
		return
	}
	s.monitor.Switch(change)
}

// loopCount returns how many event loops serve the sockets. Up to three cores get one loop, because
// a second loop would only move the bottleneck. Larger machines get one loop per two cores, because
// the kernel's network code needs the other cores.
func loopCount(cores int) int {
	if cores <= 3 {
		return 1
	}
	return cores / 2
}

// addresses combines each host in bind with port, and returns these TCP addresses without
// duplicates. A host with a leading '-' is left out if this machine does not have that address.
func addresses(bind []string, port int) []string {
	if port == 0 {
		return nil
	}
	var hosts []string
	for _, word := range bind {
		host := bindHost(word)
		if strings.HasPrefix(word, "-") && lacks(host) {
			continue
		}
		hosts = append(hosts, host)
	}
	var list []string
	for i, host := range hosts {
		if !slices.Contains(hosts[:i], host) && !slices.ContainsFunc(hosts, func(other string) bool { return covers(other, host) }) {
			list = append(list, net.JoinHostPort(host, strconv.Itoa(port)))
		}
	}
	return list
}

// covers reports whether a listener on the address all also accepts connections to host. This is
// true if all is the unspecified address (0.0.0.0 or ::) and host is a specific address of the same
// IP version.
func covers(all, host string) bool {
	a, b := net.ParseIP(all), net.ParseIP(host)
	return a != nil && b != nil && a.IsUnspecified() && !b.IsUnspecified() && (a.To4() == nil) == (b.To4() == nil)
}

// lacks reports whether this machine does not have an address.
func lacks(host string) bool {
	l, err := net.Listen(settings.Network(host), net.JoinHostPort(host, "0"))
	if err == nil {
		_ = l.Close()
	}
	for _, none := range []error{unix.EADDRNOTAVAIL, unix.EAFNOSUPPORT, unix.EPROTONOSUPPORT, unix.ENOPROTOOPT} {
		if errors.Is(err, none) {
			return true
		}
	}
	return false
}

// bindHost translates a word of bind into the host to listen on.
func bindHost(host string) string {
	host = strings.TrimPrefix(host, "-")
	switch host {
	case "*":
		return "0.0.0.0"
	case "::*":
		return "::"
	}
	return host
}

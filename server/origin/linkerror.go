package origin

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
)

// UnavailableError means that the source cannot be followed at the moment. The same call of Follow
// can succeed later.
type UnavailableError struct {
	Addr   string
	Reason string // what the source answered, or what happened to the connection
	Err    error  // error of the connection; nil if the source answered
}

func (e *UnavailableError) Error() string { return e.Addr + ": " + e.Reason }

func (e *UnavailableError) Unwrap() error { return e.Err }

// RefusedError means that the source cannot be followed until somebody changes a setting, on this
// server or on the source.
type RefusedError struct {
	Addr   string
	Reason string // the cause, and what to do about it
}

func (e *RefusedError) Error() string { return e.Addr + ": " + e.Reason }

func (l *Link) unavailable(format string, args ...any) error {
	return &UnavailableError{Addr: l.Addr, Reason: fmt.Sprintf(format, args...)}
}

func (l *Link) refused(format string, args ...any) error {
	return &RefusedError{l.Addr, fmt.Sprintf(format, args...)}
}

// refusals lists the prefixes of error replies that a retry cannot fix, each with its meaning.
var refusals = []struct{ begins, means string }{
	{"NOAUTH", "it wants a password"},
	{"ERR operation not permitted", "it wants a password"},
	{"WRONGPASS", "the user or the password is wrong"},
	{"ERR invalid password", "the password is wrong"},
	{"ERR AUTH", "it has no password, and one is given"},
	{"ERR Client sent AUTH", "it has no password, and one is given"},
	{"ERR wrong number of arguments for 'auth'", "it is older than Redis 6 and has no users, only a password"},
	{"DENIED", "its protected mode lets nobody in from other machines: set a password there"},
}

// answered converts the source's error reply to a command into the error that Follow returns.
func (l *Link) answered(command, reply string) error {
	reply = strings.TrimPrefix(reply, "-")
	for _, r := range refusals {
		if strings.HasPrefix(reply, r.begins) {
			return l.refused("%s", r.means)
		}
	}
	switch {
	case strings.HasPrefix(reply, "NOPERM"):
		user := l.User
		if user == "" {
			user = "default"
		}
		return l.refused("user %s may not copy the data. Run there: ACL SETUSER %[1]s +ping +replconf +%s",
			user, strings.ToLower(l.psyncName()))
	case strings.HasPrefix(reply, "ERR unknown command"):
		return l.refused("it has no command %s: the service forbids it, or has another name for it", command)
	}
	return l.unavailable("%s", reply)
}

// broken converts a connection error to an UnavailableError or a RefusedError.
func (l *Link) broken(err error) error {
	var network net.Error
	var remote *net.OpError
	switch {
	case errors.As(err, new(tls.RecordHeaderError)):
		return l.refused("this port does not speak TLS")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return l.refused("its certificate is not valid here: %v", err)
	case errors.As(err, &remote) && remote.Op == "remote error":
		return l.refused("it refuses this end of the TLS connection: %v", remote.Err)
	case errors.As(err, &network) && network.Timeout():
		return &UnavailableError{l.Addr, fmt.Sprintf("it was silent for %v", l.timeout()), err}
	}
	return &UnavailableError{l.Addr, fmt.Sprintf("the connection broke: %v", err), err}
}

// hungUp adds the likely cause to the error of a connection that was closed at the first request.
// Redis itself gives no reason.
func (l *Link) hungUp(err error) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	if l.TLS != nil {
		return &UnavailableError{l.Addr, "it hangs up at once, perhaps for want of a client's certificate", err}
	}
	return &UnavailableError{l.Addr, "it hangs up at once: perhaps this port wants TLS", err}
}

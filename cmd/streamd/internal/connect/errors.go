package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
)

// lostError says that a connection ended or could not be made.
type lostError struct{ error }

func (e lostError) Unwrap() error { return e.error }

// UnreachableError says that no connection could be made, so nothing was sent.
type UnreachableError struct{ error }

func (e UnreachableError) Unwrap() error { return e.error }

// OtherServerError says which other program answers instead of a streamd.
type OtherServerError struct{ error }

// Code returns the first word of an error reply, and "" for other errors.
func Code(err error) string {
	reply, _ := errors.AsType[resp.Error](err)
	return reply.Code()
}

// HasCode reports whether Code(err) is one of the codes.
func HasCode(err error, codes ...string) bool { return slices.Contains(codes, Code(err)) }

// Reason distinguishes error replies that share a code. Its value is the text that released servers
// send.
type Reason string

// These constants are the only reply texts that the tools depend on.
const (
	Unknown          Reason = "ERR unknown" // command or subcommand
	UnknownCommand   Reason = "ERR unknown command"
	NeedsShard       Reason = "name a shard"
	HasDelayed       Reason = "delayed entries"
	SplitRefused     Reason = "cannot split"
	SplitUnderWay    Reason = "is under way"
	ReplicaBehind    Reason = "is down or behind"
	CrossSlotScripts Reason = "scripts have used"
	SlotRulesRefused Reason = "cannot be turned on"
	ShardsElsewhere  Reason = "standalone-port cannot run this"
	StreamFull       Reason = "OOM stream "
	aboutPassword    Reason = "password"
	notDone          Reason = "ERR this was not done"
)

// In reports whether err is an error reply with this reason.
func (r Reason) In(err error) bool {
	reply, _ := errors.AsType[resp.Error](err)
	return strings.Contains(string(reply), string(r))
}

// InDoubt reports whether a request that was sent may have been carried out in spite of err.
func InDoubt(err error) bool {
	_, lost := errors.AsType[lostError](err)
	return lost || Code(err) == "INDOUBT"
}

// Retryable reports whether another attempt may succeed, later or at another node.
func Retryable(err error) bool {
	return HasCode(err, "MOVED", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "UNBLOCKED", "READONLY", "BUSY") ||
		notDone.In(err) || InDoubt(err)
}

// Unavailable reports whether a server lacks a command, or does not allow it to this user.
func Unavailable(err error) bool { return HasCode(err, "ERR", "NOPERM") }

// ReplyError returns nil, or for an error reply an error that names the server and wraps the
// resp.Error.
func (c *Conn) ReplyError(v resp.Value) error {
	switch err, e := v.Err(), &c.endpoint; {
	case err == nil:
		return nil
	case Code(err) == "NOAUTH":
		return fmt.Errorf("%s asks for a password: give --%spassword, or set %s (%w)",
			c.Addr, e.Login.FlagPrefix, e.Login.Variable(), resp.Error("NOAUTH"))
	default:
		text, _, _ := strings.Cut(err.Error(), ", with args beginning with") // they may be passwords
		return fmt.Errorf("%s answered: %w", c.Addr, resp.Error(oom.Unquoted(text)))
	}
}

// lost explains an error of reading or writing, which may be nil.
func (c *Conn) lost(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(c.ctx.Err(), context.DeadlineExceeded):
		return lostError{fmt.Errorf("%s has not answered in time: raise --timeout to wait longer", c.Addr)}
	case errors.Is(err, os.ErrDeadlineExceeded):
		return lostError{fmt.Errorf("%s does not answer", c.Addr)}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return lostError{fmt.Errorf("%s hung up before it answered", c.Addr)}
	}
	return lostError{fmt.Errorf("the connection to %s ended: %w", c.Addr, err)}
}

// otherProtocol explains an answer that is not RESP2, by its first bytes.
func otherProtocol(addr, head string) error {
	switch {
	case strings.HasPrefix(head, "\x15\x03"): // a TLS alert
		return fmt.Errorf("%s speaks TLS: give --tls", addr)
	case strings.HasPrefix(head, "HTTP/"):
		return OtherServerError{fmt.Errorf("%s is a web server", addr)}
	case strings.HasPrefix(head, "SSH-"):
		return OtherServerError{fmt.Errorf("%s is an SSH server", addr)}
	}
	line, _, _ := strings.Cut(head, "\n")
	return OtherServerError{fmt.Errorf("%s does not speak the Redis protocol: it answered %s",
		addr, resp.Quote([]byte(strings.TrimRight(line, "\r"))))}
}

// NotStreamd returns an error if the server says that it is another program.
func (c *Conn) NotStreamd() error {
	if Code(c.failed) != "" { // a server without a password refuses a login
		c = c.To(c.Addr)
		c.endpoint.Password = ""
		defer c.Close()
	}
	info, _ := c.Info("server") // the user may lack the permission
	return NotStreamd(c.Addr, info)
}

// NotStreamd returns an error if the fields of INFO server come from another program. It returns
// nil if there are no fields to decide by.
func NotStreamd(addr string, info Fields) error {
	name := ""
	switch {
	case info["streamd_version"] != "" || info["redis_version"] == "":
		return nil
	case info["redis_mode"] == "sentinel":
		name = "a Redis Sentinel " + info["redis_version"]
	case info["valkey_version"] != "":
		name = "a Valkey " + info["valkey_version"]
	case info["dragonfly_version"] != "":
		name = "a Dragonfly " + info["dragonfly_version"]
	default:
		name = "a Redis " + info["redis_version"]
	}
	return OtherServerError{fmt.Errorf("%s is %s, not streamd", addr, resp.Printable(name, ""))}
}

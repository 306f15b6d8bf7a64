package origin

import (
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

// reportedVersion is the version that this replica reports to the source. Valkey uses it to decide
// which value types to put into a snapshot. Package rdb reads or skips every type of Valkey 9.0.
const reportedVersion = "9.0.0"

// begin logs in and asks the source for its data. Afterwards c.full and c.at say what the source
// will send.
func (c *conversation) begin(from Position) error {
	l := c.link
	answer, err := c.ask("PING")
	if err != nil {
		return l.hungUp(err)
	}
	// AUTH may still grant the permission
	if strings.HasPrefix(answer, "-") && !lacksPermission(answer) {
		return l.answered("PING", answer)
	}
	if l.User != "" || l.Password != "" {
		login := []string{"AUTH", l.User, l.Password}
		if l.User == "" { // the only form that releases before 6.0 accept
			login = []string{"AUTH", l.Password}
		}
		if answer, err = c.ask(login...); err != nil {
			return err
		}
		if strings.HasPrefix(answer, "-") {
			return l.answered("AUTH", answer)
		}
	}
	for _, option := range l.options() {
		if answer, err = c.ask(append([]string{"REPLCONF"}, option...)...); err != nil {
			return err
		}
		if lacksPermission(answer) { // other errors only mean that the source lacks the option
			return l.answered("REPLCONF", answer)
		}
	}
	return c.psync(from)
}

// lacksPermission reports whether a command was refused because a login or a permission is missing.
func lacksPermission(answer string) bool {
	return strings.HasPrefix(answer, "-NOAUTH") || strings.HasPrefix(answer, "-NOPERM") ||
		strings.HasPrefix(answer, "-ERR operation not permitted")
}

// options returns the REPLCONF options that describe this replica to the source.
func (l *Link) options() [][]string {
	options := [][]string{{"capa", "eof", "capa", "psync2"}, {"version", reportedVersion}}
	if l.Port != 0 {
		options = append(options, []string{"listening-port", strconv.Itoa(l.Port)})
	}
	if l.IP != "" {
		options = append(options, []string{"ip-address", l.IP})
	}
	return options
}

// psync asks for the data after a position.
func (c *conversation) psync(from Position) error {
	c.link.progress.wait()
	id, next := from.ID, strconv.FormatInt(from.Offset+1, 10)
	if id == "" {
		id, next = "?", "-1"
	}
	command := c.link.psyncName()
	answer, err := c.ask(command, id, next)
	if err != nil {
		return err
	}
	words := strings.Fields(answer)
	switch {
	case strings.HasPrefix(answer, "-ERR unknown command") && c.isStreamd():
		return c.link.refused("it is a streamd, and replication between streamd servers needs a cluster: " +
			"see `streamd cluster --help`. `streamd import --scan` copies its keys once")
	case strings.HasPrefix(answer, "-"):
		return c.link.answered(command, answer)
	case words[0] == "+CONTINUE" && from.ID != "":
		c.at = from
		if len(words) > 1 {
			c.at.ID = words[1]
		}
		return nil
	case words[0] == "+FULLRESYNC" && len(words) == 3:
		offset, err := strconv.ParseInt(words[2], 10, 64)
		c.at, c.full = Position{ID: words[1], Offset: offset}, true
		if err == nil {
			return nil
		}
	}
	return c.link.unavailable("it answers %s with %q", command, answer)
}

// isStreamd reports whether the source says that it is a streamd. The conversation cannot go on
// afterwards.
func (c *conversation) isStreamd() bool {
	const maxInfoBytes = 64 << 10
	if c.send(resp.AppendRequest(nil, "INFO", "server")) != nil {
		return false
	}
	head, _ := c.in.line() // empty after an error
	size, err := strconv.ParseInt(strings.TrimPrefix(head, "$"), 10, 64)
	if err != nil {
		return false
	}
	info, err := io.ReadAll(io.LimitReader(&c.in, min(size, maxInfoBytes)))
	return err == nil && strings.Contains(string(info), "\nstreamd_version:")
}

// ask sends a request and returns the answer, one line.
func (c *conversation) ask(words ...string) (string, error) {
	sent := c.send(resp.AppendRequest(nil, words...))
	answer, err := c.in.line() // read even if the send failed: the source may have said why
	switch {
	case errors.Is(err, errNotRedis), err == nil && answer[0] != '+' && answer[0] != '-':
		return "", c.link.refused("this port does not speak the Redis protocol")
	case err != nil && sent != nil:
		return "", sent
	}
	return answer, err
}

// psyncName returns the name that the source has for PSYNC.
func (l *Link) psyncName() string {
	if l.PSYNC != "" {
		return l.PSYNC
	}
	return "PSYNC"
}

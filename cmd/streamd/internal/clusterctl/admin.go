package clusterctl

import (
	"fmt"
	"io"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

const (
	// electionTimeout is how long a command waits for an election or a similar change.
	electionTimeout = 15 * time.Second
	pollInterval    = 100 * time.Millisecond
)

// Admin carries out the commands that change a cluster, through one node.
type Admin struct {
	*connect.Conn
	Out io.Writer
}

// say prints a line, which may quote a server.
func (a *Admin) say(format string, args ...any) {
	_, _ = fmt.Fprintln(a.Out, resp.Printable(fmt.Sprintf(format, args...), ""))
}

// at sends one command to the node at addr. It does not move a's own connection.
func (a *Admin) at(addr string, words ...string) (v resp.Value, err error) {
	err = a.At(addr, func(c *connect.Conn) (err error) {
		v, err = c.Do(words...)
		return err
	})
	return v, err
}

// standalone reports whether a talks to a standalone-port. The user may lack the permission to ask.
func (a *Admin) standalone() bool {
	s, err := Status(a.Conn)
	return err == nil && s.Standalone
}

// moveLeaders sends a command that moves leaders and may run twice. At a standalone-port the move
// itself can end the connection, so the command is repeated at the new leader.
func (a *Admin) moveLeaders(words ...string) error {
	const maxRepeats = 3
	repeats := 0
	if a.standalone() {
		repeats = maxRepeats
	}
	for ; ; repeats-- {
		_, err := a.Do(words...)
		if repeats == 0 || !connect.InDoubt(err) || !a.Sleep(pollInterval) {
			return err
		}
		a.TurnTo(a.Addr)
	}
}

// atLeader sends a command that may run twice to the leader of a slot, and repeats it while the
// leader changes.
func (a *Admin) atLeader(slot int, words ...string) (v resp.Value, err error) {
	for end := time.Now().Add(electionTimeout); ; {
		leaders, err := Leaders(a.Conn)
		if err != nil {
			return v, err
		}
		err = leaders.Check()
		for _, r := range leaders {
			if r.First <= slot && slot <= r.Last {
				v, err = a.at(r.Nodes[0], words...)
			}
		}
		if !connect.Retryable(err) || time.Now().After(end) || !a.Sleep(pollInterval) {
			return v, err
		}
	}
}

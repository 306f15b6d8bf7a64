package capacity

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// clientsStep opens connections that pile up state in the server, and leaves them open.
type clientsStep struct {
	clients int
	opening string // commands that each client sends first, separated by commas
	part    repeated
	closing string // a command that each client sends when all have sent their part
}

func (s clientsStep) String() string {
	return fmt.Sprintf("%d clients: %q, %v, %q", s.clients, s.opening, s.part, s.closing)
}

func (s clientsStep) play(r *programRun) error {
	suite.NeedFiles(r.t, uint32(len(r.conns)+s.clients+100))
	var wires []*kit.Wire
	for i := range s.clients {
		w, err := r.dial()
		if err != nil {
			return err
		}
		wires = append(wires, w)
		if _, err := r.sendBatch(w, commandsIn(s.opening)); err != nil {
			return err
		}
		if _, err := r.send(w, s.part.commands(i)); err != nil {
			return err
		}
	}
	for _, w := range wires {
		if _, err := r.sendBatch(w, commandsIn(s.closing)); err != nil {
			return err
		}
	}
	return nil
}

// commandsIn returns the commands of a list that is separated by commas.
func commandsIn(list string) (commands [][]string) {
	for line := range strings.SplitSeq(list, ",") {
		if line != "" {
			commands = append(commands, strings.Fields(line))
		}
	}
	return commands
}

// waitersStep opens connections that send commands and wait: for a blocked read, or for the rest
// of their own request.
type waitersStep struct {
	clients    int
	opening    string // as in clientsStep
	part       repeated
	unfinished bool // the last bytes of the part are never sent
}

func (s waitersStep) String() string {
	return fmt.Sprintf("%d waiting clients: %q, %v, unfinished: %v", s.clients, s.opening, s.part, s.unfinished)
}

func (s waitersStep) request(client int) (request []byte) {
	for _, words := range commandsIn(s.opening) {
		request = resp.AppendRequest(request, words...)
	}
	for words := range s.part.commands(client) {
		request = resp.AppendRequest(request, words...)
	}
	if s.unfinished {
		return request[:len(request)-len("v\r\n")]
	}
	return request
}

// play ends early if the server stops reading or hangs up, which are its ways to refuse input.
func (s waitersStep) play(r *programRun) error {
	const backPressure = 10 * time.Second
	suite.NeedFiles(r.t, uint32(len(r.conns)+s.clients+100))
	opened := len(r.conns)
	for i := range s.clients {
		conn, err := r.connect()
		if err != nil {
			return err
		}
		if err := conn.SetWriteDeadline(time.Now().Add(backPressure)); err != nil {
			return err
		}
		if _, err := conn.Write(s.request(i)); err != nil {
			r.refusal = err.Error()
			return nil
		}
		if _, err := r.must("PING"); err != nil { // the clients must not outrun the server
			return err
		}
	}
	return r.noteEarlyReplies(r.conns[opened:])
}

// noteEarlyReplies notes the first refusal that one of the waiting connections has got by now.
func (r *programRun) noteEarlyReplies(conns []net.Conn) error {
	for _, conn := range conns {
		if err := conn.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
			return err
		}
		reply, err := resp.NewReader(conn).Read()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		}
		if err != nil {
			r.refusal = err.Error()
			return nil
		}
		return r.note(reply)
	}
	return nil
}

package importer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// scriptedServer answers the questions of an importer.
type scriptedServer struct {
	mu       sync.Mutex
	info     string            // of replication
	settings map[string]string // by CONFIG SET
	mute     []string          // commands that are carried out once without an answer: the connection ends
	refuse   string            // beginning of commands that get an error
	replies  map[string]string // to requests by their beginning, before all else
	done     []string          // commands, without questions
}

func (s *scriptedServer) place() *Place {
	e := connect.Endpoint{Transport: func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		go serve(there, s.answer)
		return here, nil
	}}
	conn := e.Conn(context.Background(), "server")
	_ = conn.Connect() // it never fails
	return &Place{Pool: connect.Pool{Nodes: []*connect.Conn{conn}}}
}

func serve(conn net.Conn, reply func(line string, words []string) string) {
	defer func() { _ = conn.Close() }()
	for r := resp.NewReader(conn); ; {
		v, err := r.Read()
		if err != nil {
			return
		}
		var words []string
		for _, word := range v.Elems {
			words = append(words, string(word.Text))
		}
		answer := reply(strings.Join(words, " "), words)
		if answer == "" {
			return
		}
		if _, err := conn.Write([]byte(answer)); err != nil {
			return
		}
	}
}

func (s *scriptedServer) answer(line string, words []string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for begin, reply := range s.replies {
		if strings.HasPrefix(line, begin) {
			return reply
		}
	}
	switch {
	case words[0] == "INFO":
		return fmt.Sprintf("$%d\r\n%s\r\n", len(s.info), s.info)
	case strings.HasPrefix(line, "CONFIG GET"):
		return string(resp.AppendRequest(nil, []byte(words[2]), []byte(s.settings[words[2]])))
	case line == "ACL LIST", line == "PING", words[0] == "PUBSUB":
		return "*0\r\n"
	case s.refuse != "" && strings.HasPrefix(line, s.refuse):
		return "-ERR not now\r\n"
	case strings.HasPrefix(line, "CONFIG SET"):
		s.settings[words[2]] = words[3]
	}
	s.done = append(s.done, line)
	if i := slices.Index(s.mute, line); i >= 0 {
		s.mute = slices.Delete(s.mute, i, i+1)
		return ""
	}
	return "+OK\r\n"
}

package importer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// movingCluster has the keys a to d, one in each quarter of the slots.
type movingCluster struct {
	mu      sync.Mutex
	redis   bool
	layouts []string // a letter for the leader of each shard; each SCAN moves on to the next layout
	term    int
}

func (c *movingCluster) open(t *testing.T) *Place {
	e := connect.Endpoint{Transport: func(_ context.Context, _, addr string) (net.Conn, error) {
		here, there := net.Pipe()
		go serve(there, func(line string, _ []string) string { return c.answer(rune(addr[0]), line) })
		return here, nil
	}}
	p, err := Open(e.Conn(t.Context(), "x:1"))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (c *movingCluster) answer(node rune, line string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	leaders := c.layouts[0]
	info, slots := "cluster_enabled:1\r\ndb0:keys=1\r\n", fmt.Sprintf("*%d\r\n", len(leaders))
	var keys []string
	for i, leader := range leaders {
		size, role := machine.Slots/len(leaders), "slave"
		for _, key := range texts("a b c d") {
			if leader == node && machine.Slot(key)/size == i {
				keys, role = append(keys, string(key)), "master"
			}
		}
		slots += fmt.Sprintf("*3\r\n:%d\r\n:%d\r\n*2\r\n+%c\r\n:1\r\n", i*size, (i+1)*size-1, leader)
		if !c.redis {
			info += fmt.Sprintf("cluster_shard%d:id=s,slots=%d-%d,role=%s,term=%d\r\n", i, i*size, (i+1)*size-1, role, c.term)
		}
	}
	switch name, _, _ := strings.Cut(line, " "); name {
	case "INFO":
		return fmt.Sprintf("$%d\r\n%s\r\n", len(info), info)
	case "CLUSTER":
		return slots
	case "SCAN":
		if len(c.layouts) > 1 {
			c.layouts, c.term = c.layouts[1:], c.term+1
		}
		return "*2\r\n+0\r\n" + string(resp.AppendRequest(nil, keys...))
	case "DUMP", "PTTL":
		return "$-1\r\n"
	}
	return "-ERR unknown command\r\n"
}

// TestKeysMoveDuringWalk checks that each key counts once, wherever it moves.
func TestKeysMoveDuringWalk(t *testing.T) {
	for _, tt := range []struct {
		name, layouts string
		redis, early  bool
	}{
		{name: "no move", layouts: "xy"},
		{name: "to a visited node", layouts: "xy xx"},
		{name: "to another node", layouts: "xy xz"},
		{name: "there and back", layouts: "xy xx xy"},
		{name: "split", layouts: "xy xxyz"},
		{name: "before the walk", layouts: "xy xz", early: true},
		{name: "slots of Redis", layouts: "xy xxxy", redis: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			open := func() *Place {
				c := &movingCluster{redis: tt.redis, layouts: strings.Fields(tt.layouts)}
				p := c.open(t)
				if tt.early {
					c.answer('x', "SCAN")
				}
				return p
			}
			empty := &scriptedServer{replies: map[string]string{"DUMP": "$-1\r\n", "X": "-ERR unknown command\r\n"}}
			v := NewVerifier(open(), empty.place(), Selection{})
			if _, err := v.Run(t.Context()); err != nil || v.Compared() != 4 {
				t.Errorf("compared %d of 4 keys: %v", v.Compared(), err)
			}
			r := &record{to: open()}
			swept, err := r.sweep(t.Context(), Selection{}, empty.place().have)
			if err != nil || len(swept.Left) != 4 {
				t.Errorf("swept %d of 4 keys: %v", len(swept.Left), err)
			}
			err = v.walk(t.Context(), open(), v.choice.target, func(int, int, [][]byte) error { return nil })
			if errors.Is(err, connect.ErrLeaderChanged) != (tt.name != "no move") {
				t.Errorf("a single walk: %v", err)
			}
		})
	}
}

package bench

import (
	"strconv"

	"github.com/streamd/streamd/resp"
)

// The floor of a benchmark row is the cost of its network and disk traffic alone. A minimal server
// measures it, with the same connections and the same request and reply sizes as the row. This
// server writes the requests to a file and syncs it as often as a real server syncs its log, but
// parses nothing. Any cost above the floor is the real server's own overhead.

// Floor configures the minimal server that measures the floor.
type Floor struct {
	Port           int
	Request, Reply int    // sizes of a request and of a reply, in bytes
	Log            string // file to which requests are written; "" means none
	Always         bool   // sync before the replies are sent, instead of once a second
}

// exchange has the sizes of a request and its reply.
type exchange struct{ Request, Reply int }

// exampleID has the length of an id made by a server.
const exampleID = "1797890286570-0"

// exchange returns the sizes of a row's requests and replies. ok is false if the row has no floor
// because its connections send different requests.
func (r Row) exchange() (x exchange, ok bool) {
	s := r.Spec
	if r.Kind != onKept || r.Slow != 0 {
		return x, false
	}
	fields := newMaker(s.Shape).append(nil)
	switch s.Load {
	case "xadd":
		return exchange{len(appendAdd(nil, s, key(0), "*", fields)), len(appendBulk(nil, exampleID))}, true
	case "xrange", "xread":
		entry := appendArray(appendBulk(appendArray(nil, 2), exampleID), 2*s.Shape.Fields)
		x.Reply = len(appendArray(nil, s.Count)) + s.Count*(len(entry)+len(fields))
		words := []string{"XRANGE", key(0), exampleID, "+", "COUNT", strconv.Itoa(s.Count)}
		if s.Load == "xread" {
			words = []string{"XREAD", "COUNT", strconv.Itoa(s.Count), "STREAMS", key(0), exampleID}
			x.Reply += len(appendBulk(appendArray(appendArray(nil, 1), 2), key(0)))
		}
		x.Request = len(resp.AppendRequest(nil, words...))
		return x, true
	}
	return x, false
}

// writes reports whether a server logs the row's requests.
func (r Row) writes() bool { return r.Durability != Off && r.Spec.Load == "xadd" }

// floorConn sends requests that the server does not parse.
type floorConn struct {
	link
	meter  *meter
	batch  []byte
	expect int // size of the replies to a batch
	ops    int64
	left   int
	sent   int64
}

func (c *floorConn) next(now int64) []byte {
	if c.meter.stopping {
		return nil
	}
	c.sent, c.left = now, c.expect
	return c.batch
}

func (c *floorConn) hear(now int64, b []byte) (used int, answered bool, err error) {
	if len(b) > c.left {
		return 0, false, unexpected(b, "fewer bytes")
	}
	c.left -= len(b)
	if c.left > 0 {
		return len(b), false, nil
	}
	c.meter.ops += c.ops
	c.meter.record(now - c.sent)
	return len(b), true, nil
}

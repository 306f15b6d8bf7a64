package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// The streams of a streamd have parts that the payload of DUMP cannot carry. Between two servers
// with XIMPORT these parts are copied and compared. Otherwise they are named as left out.

// brokerParts lists these parts. hash adds nothing for a stream without the part.
var brokerParts = []struct {
	name string
	hash func(*textHash, *rdb.Value)
}{
	{"options", func(h *textHash, v *rdb.Value) {
		for _, o := range v.Stream.Options().All() {
			h.add("%s %q", o.Option, o.Text)
		}
	}},
	{"options of groups", func(h *textHash, v *rdb.Value) {
		v.Groups.Ascend(func(g *groups.Group) bool {
			for _, o := range g.Options().All() {
				h.add("%q %s %q", g.Name(), o.Option, o.Text)
			}
			return true
		})
	}},
	{"schedules", func(h *textHash, v *rdb.Value) {
		v.Stream.EachSchedule(func(x *stream.Schedule) {
			h.add("%q %q %q %d %d %t %t", x.Name, x.Cron, x.Zone, x.EveryMS, x.UntilMS, x.NoMissed, x.NoOverlap)
		})
	}},
	{"delayed entries", func(h *textHash, v *rdb.Value) {
		v.Stream.EachDelayed(stream.MinID, func(id stream.ID, fields [][]byte) bool {
			deadlineMS, _ := v.Stream.DelayedDeadline(id)
			h.add("%s %q %d", id, fields, deadlineMS)
			return true
		})
	}},
	{"totals", func(h *textHash, v *rdb.Value) {
		for _, t := range v.Stream.Totals() {
			t.Encode(func(item []byte) { h.add("%s", item) })
		}
	}},
	{"deadlines of entries", func(h *textHash, v *rdb.Value) {
		for all := v.Stream.Scan(stream.MinID, stream.MaxID); v.Stream.Timed() && all.Next(); {
			if ms, ok := v.Stream.Deadline(all.ID()); ok {
				h.add("%s %d", all.ID(), ms)
			}
		}
	}},
}

// brokerDifference names the first of the brokerParts in which two streams differ.
func brokerDifference(a, b *rdb.Value) string {
	for _, part := range brokerParts {
		var from, to textHash
		part.hash(&from, a)
		part.hash(&to, b)
		if from.sum != to.sum {
			return "other " + part.name
		}
	}
	return ""
}

// decode reads a payload of DUMP or of XIMPORT DUMP.
func decode(payload []byte) (rdb.Value, error) {
	if rdb.IsWhole(payload) {
		return rdb.DecodeWhole(payload)
	}
	return rdb.Decode(payload)
}

// dumpsWhole reports whether all nodes answer XIMPORT DUMP.
func (p *Place) dumpsWhole() bool {
	return !slices.ContainsFunc(p.Nodes, func(n *connect.Conn) bool {
		v, err := n.Do("XIMPORT", "DUMP", notePrefix)
		return err == nil && !v.IsNull() || connect.Unavailable(err)
	})
}

// detectSource finds out whether the source is a streamd, and whether its streams can be read
// whole.
func (v *Verifier) detectSource() error {
	info, err := v.from.Nodes[0].Do("INFO", "server")
	v.broker = connect.ParseInfo(info)["streamd_version"] != ""
	v.from.whole = v.broker && v.from.dumpsWhole() && v.to.dumpsWhole()
	v.to.whole = v.from.whole
	return err
}

// lostParts says which parts of a key its image lacks, or returns "".
func (v *Verifier) lostParts(key []byte, i image) (string, error) {
	if !v.broker || v.from.whole || i.payload == nil || rdb.IsString(i.payload) || rdb.IsCollection(i.payload) {
		return "", nil
	}
	questions := [][]string{
		{"schedules", "XSCHEDULE", "LIST", string(key)},
		{"totals", "XTOTAL", "LIST", string(key)},
		{"options", "XPOLICY", "EXPLAIN", string(key)},
	}
	value, _ := rdb.Decode(i.payload)
	if value.Groups != nil {
		value.Groups.Ascend(func(g *groups.Group) bool {
			questions = append(questions, []string{"options", "XPOLICY", "EXPLAIN", string(key), string(g.Name())})
			return true
		})
	}
	var lost []string
	for _, q := range questions {
		answer, err := v.from.Of(key).Do(q[1:]...)
		if err != nil && connect.Code(err) != "ERR" { // ERR: a release without it
			return "", err
		}
		if slices.ContainsFunc(answer.Elems, func(row resp.Value) bool {
			return q[0] != "options" || len(row.Elems) == 3 && string(row.Elems[2].Text) == "set"
		}) {
			lost = append(lost, q[0])
		}
	}
	if lost == nil && i.large != nil && i.large.rest.NextDeadline() != stream.Forever {
		lost = []string{"deadlines of entries"}
	}
	if lost == nil {
		if own, err := hasDeadlines(v.from.Of(key), string(key), value.Stream); err != nil || !own {
			return "", err
		}
		lost = []string{"deadlines of entries"}
	}
	return "its " + strings.Join(slices.Compact(lost), " and ") + " need XIMPORT on both servers: upgrade them, and allow the command", nil
}

// hasDeadlines reports whether an entry of s, the stream at key, has a deadline that does not
// follow from the stream's TTL. s may be nil.
func hasDeadlines(n *connect.Conn, key string, s *stream.Stream) (own bool, err error) {
	options, err := n.Do("XCFGGET", key)
	ttl, known := connect.Pairs(options)["TTL"]
	if err != nil && !connect.Unavailable(err) {
		return false, err
	} else if !known || s == nil { // before release 0.3.0, entries have no deadlines
		return false, nil
	}
	ttlMS, _ := policy.ParseDuration("TTL", []byte(ttl)) // the server has formatted it, so it is valid
	for all, more := s.Scan(stream.MinID, stream.MaxID), true; more && !own; {
		var ids []stream.ID
		for len(ids) < keysAtOnce && all.Next() {
			ids = append(ids, all.ID())
			n.Queue("XTRACE", key, all.ID().String())
		}
		more, err = len(ids) == keysAtOnce, n.Flush()
		for i := 0; i < len(ids) && err == nil; i++ {
			var trace resp.Value
			trace, err = n.Read()
			ms := deadlineIn(trace)
			own = own || trace.Err() != nil || ms != 0 && ms != int64(ids[i].MS)+ttlMS
		}
		if err != nil {
			return false, fmt.Errorf("%s: XTRACE: %w", n.Addr, err)
		}
	}
	return own, nil
}

// deadlineIn returns the deadline that a reply of XTRACE names, or 0.
func deadlineIn(trace resp.Value) (ms int64) {
	for _, row := range trace.Elems {
		if len(row.Elems) > 1 && string(row.Elems[1].Text) == "expires" {
			ms, _ = row.Elems[0].Int()
		}
	}
	return ms
}

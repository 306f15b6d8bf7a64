package bench

import (
	"fmt"
	"strconv"

	"github.com/streamd/streamd/resp"
)

// filterLoads measure how fast the server examines entries.
func filterLoads() []Load {
	return []Load{
		{
			Name:    "filter",
			make:    func(j *job) (work, error) { return &filtering{job: *j}, nil },
			Summary: "search a stream with XRANGE … FILTER",
			Details: "The filter compares the last field with a text, and only the newest entry matches. " +
				"Each examined entry counts as an operation. Latency is that of a whole search.",
			Entries: "entries of the stream",
			Uses:    []string{"shape", "entries"},
			Default: defaults(func(s *Spec) { s.Entries, s.Shape = 1_000_000, Shape{Fields: 5, Bytes: 20} }),
		},
	}
}

// filtering is the load, and its only connection.
type filtering struct {
	job
	link
	request, reply []byte
	seen           int // bytes of the reply
	sent           int64
}

func (f *filtering) prepare() error {
	m := newMaker(f.spec.Shape)
	if err := f.admin.addMany(f.spec.Entries-1,
		func(dst []byte) []byte { return appendAdd(dst, f.spec, key(0), "*", m.append(nil)) }); err != nil {
		return err
	}
	name := "f" + strconv.Itoa(f.spec.Shape.Fields-1)
	id, err := f.admin.do("XADD", key(0), "*", name, "the wanted one")
	f.request = resp.AppendRequest(nil, "XRANGE", key(0), "-", "+", "FILTER", "."+name+` == "the wanted one"`)
	f.reply = resp.AppendRequest(appendBulk(appendArray(appendArray(nil, 1), 2), string(id.Text)), name, "the wanted one")
	return err
}

func (f *filtering) scripts() []script    { return []script{f} }
func (f *filtering) unfinished() string   { return "" }
func (f *filtering) verify(*Result) error { return nil } // hear has compared each reply

func (f *filtering) next(now int64) []byte {
	if f.meter.stopping {
		return nil
	}
	f.sent, f.seen = now, 0
	return f.request
}

func (f *filtering) hear(now int64, b []byte) (used int, answered bool, err error) {
	before := f.seen
	if f.seen, err = agree(b, f.reply, f.seen); err != nil {
		return 0, false, fmt.Errorf("XRANGE with FILTER: %w", err)
	}
	answered = f.seen == len(f.reply)
	if answered {
		f.meter.ops += f.spec.Entries
		f.meter.record(now - f.sent)
	}
	return f.seen - before, answered, nil
}

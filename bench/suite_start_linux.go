package bench

import (
	"fmt"
	"strconv"
	"syscall"
)

// The data that restarts and pauses are measured with. Its keys do not begin with the prefix that loads clean up.
const (
	heldPrefix  = "held:"
	fillBatch   = 500
	heldStreams = 16 // of pausing; a restart has one stream, as the entries of a queue stand in one
)

// fillHeld appends spec.Entries entries to streams of a server.
func fillHeld(a *admin, spec Spec, streams int) error {
	m := newMaker(spec.Shape)
	var fields [64][]byte // enough to keep a compressing server from seeing repetition within a block
	for i := range fields {
		fields[i] = m.append(nil)
	}
	var batch []byte
	for done := int64(0); done < spec.Entries; {
		batch = batch[:0]
		n := min(fillBatch, spec.Entries-done)
		for i := range n {
			f := fields[(done+i)%int64(len(fields))]
			putSeq(f[seqAt(f):], done+i)
			batch = appendAdd(batch, spec, heldKey(int(done+i)%streams), "*", f)
		}
		if err := a.send(batch); err != nil {
			return err
		}
		for range n {
			if _, err := a.read(); err != nil {
				return err
			}
		}
		done += n
	}
	return nil
}

func heldKey(stream int) string { return heldPrefix + strconv.Itoa(stream) }

// checkHeld makes sure that a server has what fillHeld wrote: how many, and the first and the last of them.
func checkHeld(a *admin, spec Spec) error {
	n, err := a.number("XLEN", heldKey(0))
	if err != nil {
		return err
	}
	if n != spec.Entries {
		return fmt.Errorf("%d entries after the start, %d were written", n, spec.Entries)
	}
	for _, ask := range []struct {
		words []string
		want  int64
	}{{[]string{"XRANGE", heldKey(0), "-", "+", "COUNT", "1"}, 0}, {[]string{"XREVRANGE", heldKey(0), "+", "-", "COUNT", "1"}, spec.Entries - 1}} {
		v, err := a.do(ask.words...)
		if err != nil {
			return err
		}
		if len(v.Elems) != 1 || len(v.Elems[0].Elems) != 2 || len(v.Elems[0].Elems[1].Elems) != 2*spec.Shape.Fields {
			return fmt.Errorf("%s: got %s", ask.words[0], v)
		}
		if value := v.Elems[0].Elems[1].Elems[1].Text; len(value) != spec.Shape.Bytes || getSeq(value) != ask.want {
			return fmt.Errorf("%s: entry %q, want number %d", ask.words[0], value, ask.want)
		}
	}
	return nil
}

// restarts measures how long each program takes to start on data it wrote itself, which the kernel still has in its cache.
func (r *runner) restarts(row Row) ([][]Result, error) {
	if err := r.keepFilled(row, 1); err != nil {
		return nil, err
	}
	for _, f := range r.kept {
		f.servers[0].end(syscall.SIGTERM)
	}
	return r.rounds(len(r.kept), func(at int) (Result, error) {
		r.target = r.kept[at].name
		r.tell(phaseMeasure)
		server, err := r.host.Start(r.ctx, r.kept[at].servers[0].Launch)
		if err != nil {
			return Result{}, err
		}
		defer server.Stop()
		return Result{Spec: row.Spec, Target: server.Name, LoadSeconds: server.Ready.Seconds()},
			asked(server, func(a *admin) error { return checkHeld(a, row.Spec) })
	})
}

// keepFilled starts a server of each program, and adds the entries of a row to so many streams.
func (r *runner) keepFilled(row Row, streams int) error {
	err := r.keepAlone(r.row, Launch{Durability: row.Durability})
	for i := 0; i < len(r.kept) && err == nil; i++ {
		r.target = r.kept[i].name
		r.tell(phasePrepare)
		err = asked(r.kept[i].servers[0], func(a *admin) error {
			if err := fillHeld(a, row.Spec, streams); err != nil || !row.Snapshot {
				return err
			}
			return a.save(row.Durability)
		})
	}
	return err
}

// save puts all data of a server into a snapshot: with a log, into one that begins with a snapshot.
func (a *admin) save(d Durability) error {
	command := "BGREWRITEAOF"
	if d == Off {
		command = "BGSAVE"
	}
	if _, err := a.do(command); err != nil {
		return err
	}
	return a.idle()
}

//go:build linux

package torture

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/history"
)

// script is what befalls a cluster in a fixed order. It leaves as many members as there were.
type script func(*session) error

// inTurn is one script after the other.
func inTurn(list ...script) script {
	return func(s *session) error {
		for _, do := range list {
			if err := do(s); err != nil {
				return err
			}
		}
		return nil
	}
}

// change does something that an operator does, or that befalls one node, and notes it in the history.
func (s *session) change(name string, do func() error) error {
	s.counts[name]++
	s.event(history.Fault, name)
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w\n%s", name, err, s.tails())
	}
	s.event(history.Bite, name)
	s.event(history.Heal, name)
	return nil
}

// rolling restarts all nodes one after the other as an operator does. No write may be in doubt, or done without its answer: so far
// nothing else has happened to the cluster. A write that meets the end of its connection, and that no node has read, is one that clients
// send again.
func rolling(s *session) error {
	if err := s.rollingRestarts(); err != nil {
		return err
	}
	there, err := s.values()
	if err != nil {
		return err
	}
	unread, err := unreadOnly(s.rec.Run(), there)
	if err != nil {
		return fmt.Errorf("after restarts one by one: %w", err)
	}
	s.t.Logf("%d additions were not read before their connection ended", unread)
	return nil
}

// unreadOnly counts the additions of unknown fate, none of which may be in doubt or done. A value that is there because it was sent again,
// and answered then, tells nothing of the first time.
func unreadOnly(run *history.Run, there map[string]bool) (n int, err error) {
	answered := map[string]bool{}
	for i := range run.Ops {
		if o := &run.Ops[i]; o.Kind == history.Add && o.Class == history.Done {
			answered[o.Value] = true
		}
	}
	for _, o := range unanswered(run) {
		if o.Class == history.InDoubt || there[o.Value] && !answered[o.Value] {
			return n, fmt.Errorf("%v", o)
		}
		n++
	}
	return n, nil
}

// values are all that the streams hold.
func (s *session) values() (map[string]bool, error) {
	w := s.dialer.Wire(addrs(s.up()))
	defer w.Close()
	there := map[string]bool{}
	for _, key := range s.keys {
		var v resp.Value
		class := history.Refused
		for try := 0; class != history.Done; try++ {
			var err error
			if v, class, err = w.Do(context.Background(), "XRANGE", key, "-", "+"); try == 10 && class != history.Done {
				return nil, fmt.Errorf("read %s: %s, %w", key, v, err)
			}
		}
		for word := range strings.FieldsSeq(text(v)) {
			there[word] = true
		}
	}
	return there, nil
}

func (s *session) rollingRestarts() error {
	members := len(s.up())
	for round := range 2 {
		up := s.up()
		for i := range up {
			n := up[(i+round)%members]
			err := s.change("restart", func() error {
				if err := n.stop(); err != nil {
					return err
				}
				if err := n.start(s.program); err != nil {
					return err
				}
				return s.healthy(members, time.Minute)
			})
			if err != nil {
				return err
			}
			wait(500 * time.Millisecond)
		}
	}
	return nil
}

// join starts a node with an empty disk and waits until it is a member, with the others.
func (s *session) join(n *node, members int) error {
	if err := n.disk.wipe(); err != nil {
		return err
	}
	var begin []string
	for _, o := range s.up() {
		begin = append(begin, o.peer())
	}
	if err := n.start(s.program, "--join", strings.Join(begin, ",")); err != nil {
		return err
	}
	for end := time.Now().Add(30 * time.Second); ; wait(50 * time.Millisecond) {
		st, err := s.standing(n)
		switch {
		case err == nil && st.members == members:
			s.group.Go(func() { s.observe(n) })
			return nil
		case time.Now().After(end):
			return fmt.Errorf("%s does not join: %+v, %w", n.name, st, err)
		}
	}
}

// leave takes a node that runs out of the cluster. Its process ends by itself or is ended.
func (s *session) leave(n *node) error {
	id, err := s.id(n)
	if err != nil {
		return err
	}
	n.mayEnd(false)
	if err := s.forget(s.other(n), id); err != nil {
		return err
	}
	if !n.ended(10 * time.Second) {
		return fmt.Errorf("%s was removed and goes on", n.name)
	}
	return nil
}

func (s *session) other(n *node) *node {
	for _, o := range s.up() {
		if o != n {
			return o
		}
	}
	return nil
}

// idle is a place where no node runs.
func (s *session) idle() *node {
	for _, n := range s.nodes {
		if !n.running() {
			return n
		}
	}
	return nil
}

// replacing puts a new node in the place of each, one by one.
func replacing(s *session) error {
	members := len(s.up())
	spare := s.idle()
	for _, old := range s.up() {
		err := s.change("replace", func() error {
			if err := s.join(spare, members+1); err != nil {
				return err
			}
			wait(time.Second)
			if err := s.leave(old); err != nil {
				return err
			}
			return s.healthy(members, time.Minute)
		})
		if err != nil {
			return err
		}
		spare = old
		wait(500 * time.Millisecond)
	}
	return nil
}

// wiping loses the disk of a node and brings it back as a new one; the one that it was is forgotten, before or after.
func wiping(s *session) error {
	members := len(s.up())
	for i, first := range []bool{true, false, true} {
		n := s.up()[i%members]
		err := s.change("wipe", func() error {
			id, err := s.id(n)
			if err != nil {
				return err
			}
			n.kill()
			if first {
				if err := s.forget(s.other(n), id); err != nil {
					return err
				}
				return errors.Join(s.join(n, members), s.healthy(members, time.Minute))
			}
			if err := s.join(n, members+1); err != nil {
				return err
			}
			return errors.Join(s.forget(s.other(n), id), s.healthy(members, time.Minute))
		})
		if err != nil {
			return err
		}
		wait(500 * time.Millisecond)
	}
	return nil
}

// pad writes large entries, so that the log grows, until ctx ends.
func (s *session) pad(ctx context.Context) {
	w := s.dialer.Wire(addrs(s.up()))
	defer w.Close()
	field := strings.Repeat("x", 16<<10)
	for ctx.Err() == nil {
		if _, class, _ := w.Do(ctx, "XADD", "pad", "MAXLEN", "10", "*", "f", field); class != history.Done {
			wait(50 * time.Millisecond)
		}
		wait(2 * time.Millisecond)
	}
}

// filling fills the disks of nodes while the log grows: the node falls behind or says why it ends,
// the others go on, and it comes back with what it has, or as new.
func filling(s *session) error {
	members := len(s.up())
	ctx, stop := context.WithCancel(s.ending)
	var padding sync.WaitGroup
	padding.Go(func() { s.pad(ctx) })
	defer padding.Wait()
	defer stop()
	m := s.nemesis()
	for i := range 3 {
		n := m.head()
		if i == 1 {
			n = s.other(n)
		}
		err := s.change("disk-full", func() error { return s.fillUp(n, i == 2, members) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) fillUp(n *node, asNew bool, members int) error {
	id, err := s.id(n)
	if err != nil {
		return err
	}
	n.mayEnd(true)
	if err := n.disk.fill(); err != nil {
		return err
	}
	if !n.ended(15 * time.Second) {
		n.kill() // it has fallen behind instead, and must come back from that state too
	} else if err := n.lastWords("no space left on device"); err != nil {
		return err
	}
	if asNew {
		if err := s.forget(s.other(n), id); err != nil {
			return err
		}
		return errors.Join(s.join(n, members), s.healthy(members, time.Minute))
	}
	if err := n.disk.empty(); err != nil {
		return err
	}
	return errors.Join(n.start(s.program), s.healthy(members, time.Minute))
}

// failing lets one sync of a node's disk fail, and one write. After either nobody knows what is on it, so the node must end.
func failing(s *session) error {
	members := len(s.up())
	m := s.nemesis()
	for i, what := range []string{"fsync,fdatasync:error=EIO", "pwrite64:error=EIO", "fsync,fdatasync:error=EIO"} {
		n := m.head()
		if i == 2 {
			n = s.other(n)
		}
		calls, _, _ := strings.Cut(what, ":")
		err := s.change("disk-error", func() error {
			n.mayEnd(true)
			stop, err := n.inject(calls, what)
			if err != nil {
				return err
			}
			ended := n.ended(20 * time.Second)
			if stop(); !ended {
				return fmt.Errorf("%s goes on after an error of its disk", n.name)
			}
			if err := n.lastWords("input/output error"); err != nil {
				return err
			}
			return errors.Join(n.start(s.program), s.healthy(members, time.Minute))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

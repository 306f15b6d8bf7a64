package definitions

import (
	"errors"
	"fmt"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// keepBusyGroups spares the groups that the plan would remove although they have messages.
func (p *Plan) keepBusyGroups() error {
	return p.eachBusyGroup(func(d *definition, text string) error {
		p.next.all[d.id], p.Kept = d, append(p.Kept, text)
		return nil
	})
}

// checkRemovals looks at the groups again, because the user may have taken long to agree.
func (p *Plan) checkRemovals() error {
	return p.eachBusyGroup(func(_ *definition, text string) error {
		return errors.New("messages have arrived meanwhile for " + text)
	})
}

// eachBusyGroup visits the groups that the plan removes and that have messages.
func (p *Plan) eachBusyGroup(visit func(d *definition, text string) error) error {
	var queues map[id]reply
	schedules := map[id]int64{}
	for a := range p.have.all {
		if a.kind == aSchedule {
			schedules[a.stream()]++
		}
	}
	for _, d := range p.have.sorted() {
		if d.kind != aGroup || p.next.all[d.id] != nil {
			continue
		}
		if queues == nil {
			queues = map[id]reply{}
			if err := p.server.readQueues(queues); err != nil {
				return fmt.Errorf("XQUEUES: %w", err)
			}
		}
		q := queues[d.id]
		unread, pending, dead := q.number("unread"), q.number("held")+q.number("retry"), q.number("dead-letters")
		delayed := max(q.number("delayed")-schedules[d.stream()], 0) // a schedule's next run is delayed too
		if unread+pending+delayed+dead > 0 {
			text := fmt.Sprintf("%s: %d unread, %d pending, %d delayed, %d dead", d, unread, pending, delayed, dead)
			if err := visit(d, text); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Server) readQueues(into map[id]reply) error {
	s.client.Select(s.db)
	return s.eachLeader(func(c *connect.Conn) error {
		v, err := c.Do("XQUEUES")
		for _, row := range v.Elems {
			if r := reply(connect.Members(row)); !r["group"].IsNull() {
				into[id{aGroup, s.db, r.text("key"), r.text("group")}] = r
			}
		}
		return err
	})
}

var errGotMessages = errors.New("its stream has received messages meanwhile, so it was not removed")

// removeGroup destroys a group if it has no unread or pending entry at that very moment.
func (s *Server) removeGroup(x step) error {
	return s.client.Retry(func() error {
		if _, err := s.client.Once("WATCH", x.key); err != nil {
			return err
		}
		finished, err := s.hasFinished(x.id)
		if finished {
			finished, err = s.transaction(x.command)
		}
		if !finished && err == nil {
			return errGotMessages
		}
		return err
	})
}

func (s *Server) hasFinished(group id) (bool, error) {
	v, err := s.client.Once(group.stream().words("XINFO GROUPS")...)
	for _, row := range v.Elems {
		r := reply(connect.Members(row))
		if r.text("name") != group.name {
			continue
		}
		var unread resp.Value
		if r["lag"].IsNull() || r.number("lag") > 0 { // deleted entries make the lag inexact
			unread, err = s.client.Once("XRANGE", group.key, "("+r.text("last-delivered-id"), "+", "COUNT", "1")
		}
		return err == nil && r.number("pending") == 0 && len(unread.Elems) == 0, err
	}
	return err == nil, err
}

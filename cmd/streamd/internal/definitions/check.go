package definitions

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// checkFile finds the mistakes that depend on the server: keys of other types or in other slots.
func (s *Server) checkFile(file Set) error {
	var mistakes Mistakes
	var q queryBatch
	for _, d := range file.sorted() {
		key := d.key
		if d.kind != aStream {
			op, err := parseCommand(d.setting(d.options))
			if err != nil {
				continue // a group without options
			}
			if err := command.ClusterRefuses(op, nil); err != nil && s.slotRules {
				mistakes.add(d.line, err.Error())
			}
			if key = targetOf(d); key == "" {
				continue
			}
		}
		q.ask([]string{"TYPE", key}, func(v resp.Value) {
			if t := string(v.Text); t != "stream" && t != "none" {
				mistakes.add(d.line, fmt.Sprintf("the key %s holds a %s, not a stream", quoted(key), t))
			}
		})
	}
	if err := q.answer(s.client); err != nil {
		return err
	}
	return mistakes.err()
}

// targetOf returns the stream that d names for its results or dead letters, or "".
func targetOf(d *definition) string {
	switch dlq := d.options[nameOf(policy.DeadLetters)]; {
	case d.kind == aTotal:
		return d.results()
	case dlq == policy.Default, d.kind == aPolicy && strings.Contains(dlq, "*"):
		return ""
	default:
		return policy.DeadLetterKey(dlq, d.key)
	}
}

// try carries out a command on a machine of this program.
func try(m *machine.Machine, words []string, nowMS int64) error {
	op, err := parseCommand(words)
	if err != nil {
		return err
	}
	var w resp.Writer
	op.AtMS = nowMS
	op.Known = machine.NewestLevel
	if m.Apply(op, &w)&machine.Refused != 0 {
		return errors.New(strings.TrimSpace(string(w.Buf[1:])))
	}
	return nil
}

// hasEnded reports whether a schedule has no run left. The server deletes such a schedule.
func hasEnded(d *definition, nowMS int64) bool {
	m := machine.New(1)
	return try(m, d.setting(d.options), nowMS) == nil && m.NumSchedules() == 0
}

// rehearse finds the changes that a server refuses for the sake of other definitions: too many
// policies or totals, and totals in a cycle.
func (p *Plan) rehearse() error {
	var mistakes Mistakes
	for i, c := range p.policies {
		if c.to != nil && p.stages[i+1].Len() > policy.MaxPolicies {
			mistakes.add(c.to.line, fmt.Sprintf("the server would have more than %d policies", policy.MaxPolicies))
		}
	}
	m := machine.New(1)
	for a, d := range p.have.all {
		if a.kind == aTotal && a.db == p.server.db && !p.leavesResults(d) {
			_ = try(m, d.setting(d.options), p.server.nowMS) // the server has it all the same
		}
	}
	for _, c := range p.changesOf(aTotal, false) {
		if err := try(m, c.to.setting(c.to.options), p.server.nowMS); err != nil {
			mistakes.add(c.to.line, err.Error())
		}
	}
	return mistakes.err()
}

// checkPhase is checkPermissions with the commands that frame the steps of a phase.
func (s *Server) checkPhase(ph phase) error {
	if len(ph.steps) == 0 || ph.way < byStream {
		return s.checkPermissions(ph.steps)
	}
	err := s.client.Retry(func() (err error) {
		if ph.way == ifFinished {
			_, err = s.client.Once("WATCH", ph.steps[0].key)
		}
		if err == nil {
			_, err = s.transaction()
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.checkPermissions(ph.steps)
}

// checkPermissions lets the server queue the steps in a transaction that is discarded. So it tells
// beforehand whether it would refuse one for lack of permissions or memory.
func (s *Server) checkPermissions(steps []step) error {
	for some := range slices.Chunk(steps, streamsAtOnce) {
		var replies []resp.Value
		err := s.client.Retry(func() (err error) {
			if _, err = s.client.Once("MULTI"); err == nil {
				replies, err = s.client.OnceAll(append(commandsOf(some), []string{"DISCARD"})...)
				s.client.Close() // DISCARD may be forbidden
			}
			return err
		})
		if err != nil {
			return err
		}
		for i, x := range some {
			if err := replies[i].Err(); slices.Contains([]string{"NOPERM", "OOM", "MISCONF"}, connect.Code(err)) {
				return fmt.Errorf("%s: %w", x.id, err)
			}
		}
	}
	return nil
}

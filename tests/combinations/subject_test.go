package combinations

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/stream"
)

// subject is what a command is about. Its parts mostly exist and belong together: with random names
// and ids, few messages would get far.
type subject struct {
	key, group, consumer string
	ids                  []stream.ID
}

func (g *generator) subjectOf(spec *command.Spec) subject {
	if apt := g.subjects(spec); len(apt) > 0 && g.chance(0.9) {
		return pick(g, apt...)
	}
	return subject{key: pick(g, g.keys...)}
}

// subjects returns the streams or groups in which a command probably has an effect.
func (g *generator) subjects(spec *command.Spec) (list []subject) {
	creates := strings.Contains(spec.Args, "[MKSTREAM]")
	if creates || spec.Name == "xadd" || spec.Group != "stream" && spec.Group != "generic" {
		for _, key := range g.keys {
			if g.run.view[dbKey{g.run.db, key}] == nil {
				list = append(list, subject{key: key})
			}
		}
	}
	for _, at := range sortedDBKeys(g.run.view) {
		switch q := g.run.view[at]; {
		case at.db != g.run.db, !slices.Contains(g.keys, at.key) && spec.Name != "xredrive" && spec.Name != "xcorrect" && g.chance(0.7):
		case creates:
			if name := favor(g, "group", vocabulary["group"]...); q.group(name) == nil {
				list = append(list, subject{key: at.key, group: name})
			}
		case strings.HasPrefix(spec.Args, "key group"), strings.HasPrefix(spec.Args, "GROUP"):
			for _, group := range q.groups {
				list = appendSubject(list, spec, q, subject{key: at.key, group: group.name})
			}
		default:
			list = appendSubject(list, spec, q, subject{key: at.key})
		}
	}
	return list
}

// appendSubject appends s with the messages that suit the command, unless it needs some and has
// none.
func appendSubject(list []subject, spec *command.Spec, q *queue, s subject) []subject {
	for _, m := range q.messages {
		if d := m.owed[s.group]; suits(spec, m, d.state) {
			s.ids, s.consumer = append(s.ids, m.id), d.consumer
		}
	}
	if len(s.ids) == 0 && !suits(spec, &message{}, "") {
		return list
	}
	return append(list, s)
}

// suits reports whether a command can do something with a message that has a state in its group.
func suits(spec *command.Spec, m *message, state string) bool {
	switch spec.Name {
	case "xreadgroup":
		return state != "" && state != delivered
	case "xack", "xackdel", "xackadd", "xnack", "xdelivery", "xclaim", "xautoclaim", "xgroup|delconsumer":
		return state != "" && state != unread
	case "xredrive", "xcorrect":
		_, added := m.body.letter()
		return added != ""
	case "xdelay":
		return m.delayed
	}
	return true
}

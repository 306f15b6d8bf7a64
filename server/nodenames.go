package server

import (
	"context"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/session"
)

// nodeNames makes the log show nodes as `streamd cluster nodes` and CLUSTER NODES do: by name, or
// by the first digits of the id that clients see. The cluster itself uses UUIDs, which appear
// nowhere else.
type nodeNames struct {
	slog.Handler
	known *atomic.Pointer[map[string]string] // labels by UUID; shared with derived handlers
	// attrs holds the attributes from WithAttrs. They are not formatted yet, because the name of a
	// node may become known later.
	attrs []slog.Attr
}

func newNodeNames(h slog.Handler) *nodeNames {
	n := &nodeNames{Handler: h, known: new(atomic.Pointer[map[string]string])}
	n.known.Store(&map[string]string{})
	return n
}

// learn updates the names of the members. Removed nodes are missing in the view but keep their
// names here, because the log still mentions them.
func (n *nodeNames) learn(nodes []cluster.NodeView) {
	known := *n.known.Load()
	next := maps.Clone(known)
	for i := range nodes {
		if m := &nodes[i]; m.Name != "" || known[m.ID] == "" {
			next[m.ID] = nodeLabel(m.ID, m.Name)
		}
	}
	if !maps.Equal(known, next) {
		n.known.Store(&next)
	}
}

// idDigits is how many digits of an id are shown in tables.
const idDigits = 8

func nodeLabel(id, name string) string {
	short := session.ClusterID(id)[:idDigits]
	if name == "" {
		return short
	}
	return name + "(" + short + ")"
}

var uuid = regexp.MustCompile(`\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b`)

// named replaces the UUIDs of nodes in text by their labels. Other UUIDs, such as the cluster's,
// stay.
func (n *nodeNames) named(text string) string {
	known := *n.known.Load()
	return uuid.ReplaceAllStringFunc(text, func(id string) string {
		if label, ok := known[id]; ok {
			return label
		}
		return id
	})
}

func (n *nodeNames) attr(a slog.Attr) slog.Attr {
	v := a.Value.Resolve()
	switch v.Kind() {
	case slog.KindString:
		text := n.named(v.String())
		if text == v.String() && (a.Key == "node" || a.Key == "self") && uuid.MatchString(text) {
			text = nodeLabel(text, "") // a node that is not a member yet
		}
		return slog.String(a.Key, text)
	case slog.KindAny:
		if err, ok := v.Any().(error); ok {
			return slog.String(a.Key, n.named(err.Error()))
		}
	}
	return slog.Attr{Key: a.Key, Value: v}
}

// Handle writes r with labels in place of UUIDs.
func (n *nodeNames) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, n.named(r.Message), r.PC)
	for _, a := range n.attrs {
		out.AddAttrs(n.attr(a))
	}
	r.Attrs(func(a slog.Attr) bool {
		out.AddAttrs(n.attr(a))
		return true
	})
	return n.Handler.Handle(ctx, out)
}

// WithAttrs returns a handler that adds attrs to each record.
func (n *nodeNames) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := *n
	c.attrs = append(append([]slog.Attr{}, n.attrs...), attrs...)
	return &c
}

// WithGroup returns a handler that puts further attributes into a group. Earlier attributes stay
// outside of it.
func (n *nodeNames) WithGroup(name string) slog.Handler {
	if name == "" {
		return n
	}
	c := *n
	before := make([]slog.Attr, len(n.attrs))
	for i, a := range n.attrs {
		before[i] = n.attr(a)
	}
	c.Handler, c.attrs = n.Handler.WithAttrs(before).WithGroup(name), nil
	return &c
}

// namedError shows the nodes in an error by their names. A node without a name of its own appears
// with the first digits of its id.
type namedError struct {
	cause error
	nodes []cluster.NodeView
}

func (e *namedError) Unwrap() error { return e.cause }

func (e *namedError) Error() string {
	return uuid.ReplaceAllStringFunc(e.cause.Error(), func(id string) string {
		for _, n := range e.nodes {
			shares := func(other cluster.NodeView) bool { return other.Name == n.Name && other.ID != id }
			if n.ID == id && n.Name != "" && !slices.ContainsFunc(e.nodes, shares) {
				return n.Name
			}
		}
		return nodeLabel(id, "")
	})
}

package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/slogtest"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/session"
)

func TestLogNamesNodes(t *testing.T) {
	var out bytes.Buffer
	h := newNodeNames(slog.NewTextHandler(&out, nil))
	self, b, stranger, clusterID := store.NewNodeID(), store.NewNodeID(), store.NewNodeID(), store.NewNodeID()
	logger := slog.New(h).With("self", self) // before any name is known
	h.learn([]cluster.NodeView{{Member: cluster.Member{ID: self, Name: "a"}}, {Member: cluster.Member{ID: b, Name: "b"}}})

	logger.Warn("raft: failed to contact: server-id="+b, "node", b, "error", errors.New("call to "+b+": refused"), "cluster", clusterID)
	logger.Info("a node asks to join", "node", stranger)
	text := out.String()
	short := func(id string) string { return session.ClusterID(id)[:8] }
	for _, want := range []string{
		`"raft: failed to contact: server-id=b(` + short(b) + `)"`, "self=a(" + short(self) + ")", "node=b(" + short(b) + ")",
		`error="call to b(` + short(b) + `): refused"`, "cluster=" + clusterID, "node=" + short(stranger) + "\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
	for _, id := range []string{self, b, stranger} {
		if strings.Contains(text, id) {
			t.Errorf("a node is called %s, which no client knows:\n%s", id, text)
		}
	}
}

func TestNodeNamesIsAHandler(t *testing.T) {
	var out bytes.Buffer
	slogtest.Run(t, func(*testing.T) slog.Handler {
		out.Reset()
		return newNodeNames(slog.NewJSONHandler(&out, nil))
	}, func(t *testing.T) map[string]any { return parseJSON(t, out.Bytes()) })
}

func parseJSON(t *testing.T, line []byte) map[string]any {
	t.Helper()
	fields := map[string]any{}
	if err := json.Unmarshal(line, &fields); err != nil {
		t.Fatal(err)
	}
	return fields
}

func TestErrorsNameNodes(t *testing.T) {
	var nodes []cluster.NodeView
	var ids, want []string
	for _, name := range []string{"a", "", "twin", "twin"} {
		id := store.NewNodeID()
		nodes = append(nodes, cluster.NodeView{Member: cluster.Member{ID: id, Name: name}})
		ids, want = append(ids, id), append(want, session.ClusterID(id)[:8])
	}
	want[0] = "a"
	if err := (&namedError{errors.New(strings.Join(ids, ", ")), nodes}); err.Error() != strings.Join(want, ", ") {
		t.Errorf("got %v, want %v", err, want)
	}
}

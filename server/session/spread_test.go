package session

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

// fakeMessenger is a cluster that tells nobody.
type fakeMessenger struct{}

func (fakeMessenger) Tell([]byte)                  {}
func (fakeMessenger) Notes() (told, dropped int64) { return 0, 0 }

func twoNodes(t *testing.T) *Topology {
	t.Helper()
	top, err := NewTopology(Topology{Nodes: make([]ClusterNode, 2), Healthy: true})
	if err != nil {
		t.Fatal(err)
	}
	return top
}

func TestMessagesOfOneNodeAreHeardAtAnother(t *testing.T) {
	from, to := newTestNode(), newTestNode()
	s := to.testJoin()
	to.PubSub.Subscribe(s, Channel, []byte("ch"))
	to.PubSub.Subscribe(s, Pattern, []byte("*h"))
	from.Spread([]byte("ch"), []byte("alone"))
	if b := from.TakeOutbox(); b != nil {
		t.Errorf("one machine alone has %q for others", b)
	}
	from.Messenger = fakeMessenger{}
	from.Topology.Store(twoNodes(t))
	from.Spread([]byte("ch"), []byte("a\r\n"))
	from.Spread([]byte("other"), nil)
	from.Spread([]byte("ch"), nil)
	b := from.TakeOutbox()
	if from.TakeOutbox() != nil {
		t.Error("what was taken is still there")
	}
	to.Heard(b)
	if to.Stats.MessagesHeard != 3 {
		t.Errorf("%d messages heard, want 3", to.Stats.MessagesHeard)
	}
	message := func(text string) string {
		return "*3\r\n$7\r\nmessage\r\n$2\r\nch\r\n" + text + "*4\r\n$8\r\npmessage\r\n$2\r\n*h\r\n$2\r\nch\r\n" + text
	}
	want(t, "messages", got(to, s), message("$3\r\na\r\n\r\n")+message("$0\r\n\r\n"))

	for cut := range len(b) { // a message that is not whole is none
		before := to.Stats.MessagesHeard
		to.Heard(b[:cut])
		if heard := to.Stats.MessagesHeard - before; heard > 2 {
			t.Errorf("%d messages in the first %d bytes", heard, cut)
		}
	}
	to.Heard([]byte{255, 255, 255, 255, 1})

	from.Spread([]byte("ch"), []byte(strings.Repeat("x", maxOutbox)))
	if from.TakeOutbox() != nil || from.Stats.MessagesDropped != 1 {
		t.Error("a message that is too large is not dropped")
	}
}

func TestShardMessagesStayInTheirShard(t *testing.T) {
	top, err := NewTopology(Topology{
		Nodes: []ClusterNode{{ID: "leader"}, {ID: "low"}, {ID: "high"}},
		Level: ShardMessagesLevel,
		Shards: []ClusterShard{
			{Slots: []facts.SlotRange{{To: 8191}}, Replicas: []Replica{{Node: 0}, {Node: 1}}},
			{Slots: []facts.SlotRange{{From: 8192, To: 16383}}, Replicas: []Replica{{Node: 0}, {Node: 2}}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	n := newTestNode()
	n.Messenger = fakeMessenger{}
	n.Topology.Store(top)
	n.SpreadShard([]byte("b"), []byte("low "))
	n.SpreadShard([]byte("a"), []byte("high "))
	n.Spread([]byte("a"), []byte("all"))
	b := n.TakeOutbox()
	for _, node := range []string{"low", "high"} {
		var text []byte
		for m := range spreadMessages(n.MessagesFor(node, b)).all {
			text = append(text, m.payload...)
		}
		want(t, "messages", string(text), node+" all")
	}
}

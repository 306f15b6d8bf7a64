package loop

import (
	"log/slog"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// ledByA is the view of node a, which leads, and hears b but not c.
func ledByA() *session.Topology {
	return &session.Topology{
		Healthy: true,
		Level:   session.StandaloneLevel,
		Secret:  session.Secret("secret"),
		Shards:  []session.ClusterShard{{}},
		Nodes:   []session.ClusterNode{{ID: "a"}, {ID: "b", IP: "10.0.0.2", Contact: facts.Contact{Connected: true}}, {ID: "c"}},
	}
}

func greetingArgs(t *testing.T, o origin, leader int) [][]byte {
	var parser resp.Parser
	args, _, err := parser.Parse(o.greeting(ledByA(), leader), settings.New().Limits(false))
	if err != nil {
		t.Fatal(err)
	}
	return args
}

func TestRelayedClientIsLocalOnlyOnTheLeadersMachine(t *testing.T) {
	for _, remote := range []string{"127.0.0.1:1", "10.0.0.9:1"} {
		for _, localLink := range []bool{false, true} {
			args := greetingArgs(t, origin{relay: "b", remote: remote}, 0)
			o, refusal := readGreeting(ledByA(), &session.Session{Local: localLink}, args)
			if refusal != "" || o.loopback != (localLink && remote == "127.0.0.1:1") {
				t.Errorf("%s, local link %v: %+v %s", remote, localLink, o, refusal)
			}
		}
	}
}

func TestRefusedGreetings(t *testing.T) {
	client := origin{relay: "b", remote: "10.0.0.9:1", secure: true, commonName: "alice"}
	check := func(what string, secureLink bool, args [][]byte, want resp.Error) {
		if _, got := readGreeting(ledByA(), &session.Session{TLS: secureLink}, args); got != want {
			t.Errorf("%s: %q, want %q", what, got, want)
		}
	}
	check("intact", true, greetingArgs(t, client, 0), "")
	check("a certificate in plain text", false, greetingArgs(t, client, 0), errBadGreeting)
	check("meant for another node", true, greetingArgs(t, client, 2), errBadGreeting)
	for i := range client.words() {
		args := greetingArgs(t, client, 0)
		args[i+1] = []byte(string(args[i+1]) + "0")
		check("a changed word", true, args, errBadGreeting)
	}
	client.relay = "c"
	check("from a silent node", true, greetingArgs(t, client, 0), errNotMaster)
}

func TestLimitsOfANodesAddressWaitForTheGreeting(t *testing.T) {
	st := settings.New()
	_, _, err := st.Set([]settings.Pair{{Name: "protected-mode", Value: "no"}, {Name: "maxclients-per-address", Value: "1"}})
	if err != nil {
		t.Fatal(err)
	}
	l := &Loop{node: session.NewNode(machine.New(1), st), settings: st}
	l.node.Topology.Store(ledByA())
	ln := &Listener{logger: slog.New(slog.DiscardHandler), standalone: &standalonePort{node: l.node, descriptors: 10}}
	for remote, want := range map[string][2]resp.Error{"10.0.0.2:1": {"", errAddressFull}, "10.0.0.9:1": {errAddressFull, ""}} {
		c := ln.newConn(l, -1, remote, portKind{})
		l.node.Clients.Add(&session.Session{Conn: c})
		if now := ln.mayConnect(c, false); now != want[0] || c.newcomer.refusal != want[1] {
			t.Errorf("%s: %q at once, and %q later", remote, now, c.newcomer.refusal)
		}
	}
}

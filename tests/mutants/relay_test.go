package mutants

// relays are mistakes at standalone-port.
func relays() []mutant {
	const greeting = "server/loop/relaygreeting.go"
	return []mutant{
		{
			name: "a relayed client is as local as its relay", pkg: "server/loop", test: "TestRelayedClientIsLocalOnlyOnTheLeadersMachine",
			edits: []edit{{greeting, "link.Local && from", "link.Local || from"}},
		},
		{
			name: "anybody may describe a relayed client", pkg: "server/loop", test: "TestRefusedGreetings",
			edits: []edit{{greeting, " !hmac.Equal(args[6], o.signature(t, t.Self)),", ""}},
		},
		{
			name: "a former leader keeps its subscribers", pkg: "server/executor", test: "TestFormerLeaderDismissesOnlyStandaloneClients",
			edits: []edit{{"server/executor/route.go", "ex.standalone.followMaster(t)", ""}},
		},
	}
}

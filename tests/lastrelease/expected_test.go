package lastrelease

// correction replaces a text with which a released test expects a wrong result. The test must pass
// with the correction, and fail without it.
type correction struct {
	wrong     string // what the release did wrong
	pkg, test string
	files     string // a glob, from the root of the repository
	old, new  string // every old in the files is replaced
}

// corrections has the expected failures, by the version of the release. Only those of the last
// release are used.
var corrections = map[string][]correction{
	"0.8.0": {{
		wrong: "a group that the console had resumed ignored a policy's pause",
		pkg:   "./tests/integration/tools", test: "TestConsole",
		files: "tests/integration/node/console.js",
		old:   `command: /PAUSED no/`,
		new:   `command: /PAUSED default/`,
	}, {
		wrong: "its tests expect today's feature level even of a cluster of 0.7.0",
		pkg:   "./tests/integration/capacity", test: "TestDiskRule/2_cluster",
		files: "tests/integration/internal/kit/cluster.go",
		old:   `status.Level == cluster.FeatureLevel`,
		new:   `status.Level > 0 && status.Level == min(status.Nodes[0].Level, cluster.FeatureLevel)`,
	}, {
		wrong: "its script expects the package redis to be version 5, which speaks RESP2",
		pkg:   foreignClients, test: "TestSecureClients",
		files: "tests/integration/node/secure.js",
		old:   `require("redis")`,
		new:   `require("old-redis")`,
	}},
}

// leftOut lists the tests that do not judge today's behaviour.
var leftOut = []string{
	"TestTranscriptRedis",            // tests the transcripts, without a streamd
	"TestEveryCommandHasATranscript", // fails for each new command
	"TestEveryOptionHasATranscript",  // fails for each new option
	"TestWriteReleaseData",           // needs -write-release
	"TestTorture",                    // needs -hours
}

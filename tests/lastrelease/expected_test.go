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
	"0.6.0": {
		inBackupAdvice("the finding on an abandoned history advised to forget it",
			"*--history[^", "*(?:--history|settle)[^"),
		inBackupAdvice("that advice deleted restore points", `0, "deleted"`, `0, "is current"`),
		inBackupAdvice("after a start from an old disk image, the abandoned history was the first choice",
			"700, 10)\n\tfill", "map[bool][]int{false: {10, 700}, true: {700, 10}}"+
				"[strings.Contains(v.t.Name(), `Drill`)]...)\n\tfill"),
		inTranscripts("the error for an unknown command announced arguments although there were none",
			"errors", ", with args beginning with: \n", "\n"),
		inTranscripts("a GETRANGE that ends before the string gave nothing; Redis gives the first byte",
			"set", "GETRANGE ap -200 -100\n\"\"", "GETRANGE ap -200 -100\n\"h\""),
		quotesOOM("retention", "-OOM stream 'full' is full (MAXLEN 1)"),
		quotesOOM("retention", "-OOM stream 'full' is full (MAXBYTES 4)"),
		quotesOOM("xackadd", "-OOM stream '{s}out' is full (MAXLEN 1)"),
		quotesOOM("xadd-unique", "-OOM stream 's' is full (MAXLEN 4)"),
	},
}

// inTranscripts corrects a text in all transcripts. failing names one that has it.
func inTranscripts(wrong, failing, old, new string) correction {
	return correction{
		wrong: wrong,
		pkg:   "./tests/integration/protocol",
		test:  "TestTranscriptSocket/" + failing,
		files: "tests/integration/testdata/transcripts/*.txt",
		old:   old,
		new:   new,
	}
}

// quotesOOM adds Redis's sentence to an OOM reply in a transcript.
func quotesOOM(failing, reply string) correction {
	return inTranscripts("an OOM reply lacked the sentence after which clients of Redis retry", failing,
		reply+"\n", reply+" [retry as for: OOM command not allowed when used memory > 'maxmemory'.]\n")
}

// inBackupAdvice corrects a text in the tests that follow the finding on an abandoned history.
func inBackupAdvice(wrong, old, new string) correction {
	return correction{
		wrong: wrong,
		pkg:   "./tests/integration/backups",
		test:  "TestOldDiskImage/server",
		files: "tests/integration/backups/advice_test.go",
		old:   old,
		new:   new,
	}
}

// leftOut lists the tests that do not judge today's behaviour.
var leftOut = []string{
	"TestTranscriptRedis",            // tests the transcripts, without a streamd
	"TestEveryCommandHasATranscript", // fails for each new command
	"TestEveryOptionHasATranscript",  // fails for each new option
	"TestWriteReleaseData",           // needs -write-release
	"TestDisk",                       // wants a node with a full disk to exit; now it may fall behind
	"TestTorture",                    // needs -hours
}

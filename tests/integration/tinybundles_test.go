package integration

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// unforeseenRead is the log line about a read of the disk that no attempt has covered.
const unforeseenRead = "an unforeseen read of a bundle"

// usesStreams reports whether a dialogue adds entries.
func (d dialogue) usesStreams() bool {
	for _, s := range d.steps {
		if strings.Contains(strings.ToUpper(strings.Join(s.words, " ")), "XADD") {
			return true
		}
	}
	return false
}

// playOnDisk plays the transcripts of streams while all entries are in tiny bundles, and none is cached.
func playOnDisk(t *testing.T, st stage, servers ...*process) {
	for _, p := range servers {
		p.client().want("+OK", "DEBUG", "BUNDLES", "TINY")
	}
	for _, d := range readDialogues(t) {
		if d.usesStreams() && (!st.cluster || !d.alone) {
			t.Run(d.name, func(t *testing.T) { play(t, st, d) })
		}
	}
	for _, p := range servers {
		if _, after, found := strings.Cut(p.log.String(), unforeseenRead); found {
			t.Errorf("%s%.5000s", unforeseenRead, after)
		}
		if p.client().number("disk", "disk_reads") == 0 {
			t.Error("no bundle was read")
		}
	}
}

func TestTranscriptBundles(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	p := startStreamd(t, binary)
	playOnDisk(t, stage{dial: p.client}, p)
}

func TestTranscriptBundlesInCluster(t *testing.T) {
	suite.VeryLong(t, "TestTranscriptBundles and TestTranscriptCluster play the same transcripts")
	t.Parallel()
	c := startTrio(t, binary)
	playOnDisk(t, stage{pick: c.leader, cluster: true}, c.nodes[:]...)
	c.same()
}

package protocol

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// usesStreams reports whether a dialogue adds entries.
func (d dialogue) usesStreams() bool {
	for _, s := range d.steps {
		if strings.Contains(strings.ToUpper(strings.Join(s.words, " ")), "XADD") {
			return true
		}
	}
	return false
}

// playOnDisk plays the transcripts of streams while all entries are in tiny bundles, and none is
// cached.
func playOnDisk(t *testing.T, st stage, servers ...*kit.Process) {
	for _, p := range servers {
		p.Client().Want("+OK", "DEBUG", "BUNDLES", "TINY")
	}
	for _, d := range readDialogues(t) {
		if d.usesStreams() && (!st.cluster || !d.alone) {
			t.Run(d.name, func(t *testing.T) { play(t, st, d) })
		}
	}
	for _, p := range servers {
		if _, after, found := strings.Cut(p.Log.String(), kit.UnforeseenRead); found {
			t.Errorf("%s%.5000s", kit.UnforeseenRead, after)
		}
		if p.Client().Number("disk", "disk_reads") == 0 {
			t.Error("no bundle was read")
		}
	}
}

func TestTranscriptBundles(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	playOnDisk(t, stage{dial: p.Client}, p)
}

func TestTranscriptBundlesInCluster(t *testing.T) {
	suite.VeryLong(t, "TestTranscriptBundles and TestTranscriptCluster play the same transcripts")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	playOnDisk(t, stage{pick: c.Leader, cluster: true}, c.Nodes[:]...)
	c.Same()
}

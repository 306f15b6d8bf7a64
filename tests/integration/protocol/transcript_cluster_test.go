package protocol

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestTranscriptShards plays the transcripts on a node that leads all of three shards, but for
// those that use keys together which several shards have, or several databases.
func TestTranscriptShards(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	_, port, _ := net.SplitHostPort(kit.FreeAddr(t))
	p := kit.StartTCP(t, kit.PlainBinary, "--cluster-enabled", "yes",
		"--cluster-insecure-peers", "yes", "--cluster-port", port, "--cluster-bootstrap", "yes",
		"--cluster-shards", "3")
	for deadline := time.Now().Add(kit.Patience); ; <-time.After(20 * time.Millisecond) {
		s := p.ClusterStatus(t)
		if s.State == "ok" && s.Level == cluster.FeatureLevel && len(s.Shards) == 3 &&
			slices.IndexFunc(s.Shards, func(sh admin.ClusterStatusShard) bool { return sh.Leader == "" }) < 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("not all shards are led: %+v", s)
		}
	}
	played := 0
	for _, d := range readDialogues(t) {
		if d.alone || !parted(d) {
			continue
		}
		played++
		t.Run(d.name, func(t *testing.T) { play(t, stage{dial: p.Client, cluster: true}, d) })
	}
	if played < 15 {
		t.Errorf("only %d transcripts were played", played)
	}
}

// parted tells whether a dialogue says the same where keys are in several shards.
func parted(d dialogue) bool {
	slots, multi := map[int]bool{}, false
	for _, s := range d.steps {
		if len(s.words) == 0 {
			continue
		}
		switch name := strings.ToUpper(s.words[0]); name {
		case "SELECT", "MOVE", "SWAPDB", "SCAN", "RANDOMKEY":
			return false
		case "MULTI", "WATCH":
			multi = true
		case "COPY":
			if slices.Contains(s.words, "DB") {
				return false
			}
		}
		args := kit.ToArgs(s.words)
		if row, err := kit.Commands.Find(args); err == nil {
			slot, cross := row.Slot(args)
			if cross {
				return false
			}
			if slot >= 0 {
				slots[slot] = true
			}
		}
	}
	return !multi || len(slots) < 2
}

// TestTranscriptCluster plays every transcript on the leader of three nodes, which then all have
// the same state. What is about one machine alone says so.
func TestTranscriptCluster(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	playAll(t, stage{pick: c.Leader, cluster: true})
	c.Same()
}

// TestTranscriptForwarded plays every transcript on a follower that forwards: its clients see one
// server. What is about the node itself says so.
func TestTranscriptForwarded(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	playAll(t, stage{pick: c.Follower, leader: c.Leader, cluster: true, forward: true})
	c.Same()
}

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

// TestChooseLeaders: each letter is a node, and a shard is written as leader:candidates.
func TestChooseLeaders(t *testing.T) {
	for name, c := range map[string]struct{ shards, preferred, want string }{
		"one shard":               {"b:abc", "", ""},
		"even enough":             {"a:ab a:ab b:ab", "", ""},
		"the first shard stays":   {"a:abc a:abc a:abc", "", "2b 3c"},
		"only the first can move": {"a:ab a:a", "", "1b"},
		"no candidates":           {"a: a:", "", ""},
		"one shard into the zone": {"a:abc", "c", "1c"},
		"all into the zone":       {"a:abc b:abc c:abc", "c", "2c 1c"},
		"even within the zone":    {"a:abc a:abc a:abc a:abc", "ac", "2c 3c"},
		"one move does both":      {"c:abc a:abc a:abc", "ab", "1b"},
		"an unfit zone":           {"a:ab a:ab", "c", "2b"},
		"a leader on probation":   {"c:ab c:ab", "c", ""},
		"no replica in the zone":  {"a:abc a:abd", "c", "1c"},
	} {
		var shards []leadership
		for i, word := range strings.Fields(c.shards) {
			shards = append(shards, leadership{uint16(i + 1), word[:1], strings.Split(word[2:], "")})
		}
		preferred := func(id string) bool { return strings.Contains(c.preferred, id) }
		var got []string
		for _, h := range chooseLeaders(shards, preferred) {
			got = append(got, fmt.Sprint(h.group, h.to))
			shards[h.group-1].leader = h.to
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
		if more := chooseLeaders(shards, preferred); len(more) > 0 {
			t.Errorf("%s: the leaders move again: %v", name, more)
		}
	}
}

func TestLeaderZoneNeedsMajority(t *testing.T) {
	for settings, want := range map[string]string{"x": "x", "y,x,x": "x", "x,,": "", "x,y,z": "", "x,x,y,y": ""} {
		v := &View{Level: leaderZoneLevel}
		for zone := range strings.SplitSeq(settings, ",") {
			v.Nodes = append(v.Nodes, NodeView{Contact: facts.Contact{LeaderZone: zone}})
		}
		if got := v.leaderZone(); got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
		v.Level--
		if v.leaderZone() != "" {
			t.Errorf("%s: the zone counts beside older nodes", settings)
		}
	}
}

// TestRankOfHeirs: all nodes but d are in the zone for leaders, b lags, and c is on probation.
func TestRankOfHeirs(t *testing.T) {
	const all = "a b c d e"
	v := &View{Level: leaderZoneLevel}
	for id := range strings.FieldsSeq(all) {
		v.Nodes = append(v.Nodes, NodeView{Member{ID: id, Zone: "x"}, facts.Contact{LeaderZone: "x"}})
	}
	v.Find("c").Probation = true
	v.Find("d").Zone = "y"
	fit := map[string]facts.Fitness{"b": {Grade: facts.Behind}}
	m := newMembership("a", all, all, all)
	m.fitness = func(id string) facts.Fitness { return fit[id] }
	m.standing = v.standing
	if got := m.heirs(); !slices.Equal(got, []string{"e", "d", "c", "b"}) {
		t.Errorf("the heirs are %v", got)
	}
}

func TestProbation(t *testing.T) {
	var p probation
	now := time.Unix(0, 0)
	for i, c := range []struct{ after, want time.Duration }{
		{0, 30 * time.Second},
		{17 * time.Second, 30 * time.Second},
		{17 * time.Second, 30 * time.Second},
		{time.Minute, 2 * time.Minute},
		{5 * time.Minute, 8 * time.Minute},
		{10 * time.Minute, 32 * time.Minute},
		{40 * time.Minute, 32 * time.Minute},
		{time.Hour, 30 * time.Second},
	} {
		now = now.Add(c.after)
		p.fault(now)
		if !p.lasts(now.Add(c.want-1)) || p.lasts(now.Add(c.want)) {
			t.Errorf("fault %d: a probation of %v, want %v", i, p.length, c.want)
		}
	}
}

func TestIsolatedNodeBlamesNobody(t *testing.T) {
	longAgo := time.Now().Add(-2 * time.Hour)
	v := gradedView(facts.Fit, facts.Fit, facts.Fit)
	var w watch
	w.init(time.Hour)
	w.began = longAgo
	w.peers["a"] = &peerWatch{life: 1, heardAt: longAgo}
	w.peers["b"] = &peerWatch{life: 1, heardAt: longAgo}
	if got := w.noteFaults(v); len(got) > 0 {
		t.Errorf("without a majority: %v", got)
	}
	w.peers["b"].heardAt = time.Now()
	if got := w.noteFaults(v); len(got) != 1 || got["a"] != minProbation {
		t.Errorf("with a majority: %v", got)
	}
}

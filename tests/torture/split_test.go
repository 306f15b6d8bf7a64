//go:build linux

package torture

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// maxShards bounds the shards of a run.
const maxShards = 16

// TestSplit splits shards while nodes are killed or lose power.
func TestSplit(t *testing.T) {
	needs(t, "mkfs.ext4", "mount")
	faults := slices.Concat(killFaults()[2:], powerFaults()[2:])
	play(t, scene{name: "split", faults: duringSplits(faults), plan: plan{nodes: 3, disk: image}}, 6*time.Second)
}

// duringSplits returns faults that each strike just after a split was asked for.
func duringSplits(faults []fault) (list []fault) {
	for _, f := range faults {
		list = append(list, fault{"split+" + f.name, func(m *nemesis) (func() error, bool, error) { return m.duringSplit(f) }, f.long})
	}
	return list
}

// duringSplit begins to halve the widest shard, and then inflicts f.
func (m *nemesis) duringSplit(f fault) (heal func() error, majority bool, err error) {
	s := m.s
	shards := 1 + int(s.splits.Load())
	if shards == maxShards {
		return f.do(m)
	}
	admin := s.client(2, s.up())
	if _, err := admin.insist("CLUSTER", "SLOTRULES", "ON"); err != nil {
		return nil, false, err
	}
	s.splits.Add(1)
	level := 1 // number of shards when all were equally wide
	for level*2 <= shards {
		level *= 2
	}
	width := 16384 / level
	end := (shards - level + 1) * width
	ended := make(chan error, 1)
	s.group.Go(func() {
		defer admin.Close()
		got, err := admin.insist("CLUSTER", "SPLIT", strconv.Itoa(end-width/2), strconv.Itoa(end-1), "FORCE")
		if err == nil && got != strconv.Itoa(shards+1) {
			err = fmt.Errorf("the split of %d shards answered %s", shards, got)
		}
		ended <- err
	})
	wait(time.Duration(m.rnd.Int64N(int64(10*time.Millisecond) << m.rnd.IntN(5))))
	if len(ended) == 0 {
		s.counts["(before the split had ended)"]++
	}
	s.lastSplit = ended
	return f.do(m)
}

// awaitSplit waits for the end of the split that a fault has met, if there is one.
func (s *session) awaitSplit() (err error) {
	if s.lastSplit != nil {
		err, s.lastSplit = <-s.lastSplit, nil
	}
	return err
}

// insist repeats a command until it succeeds.
func (c *client) insist(args ...string) (string, error) {
	for end := time.Now().Add(2 * time.Minute); ; wait(50 * time.Millisecond) {
		v, _, err := c.Do(c.s.ending, args...)
		err = errors.Join(err, v.Err())
		if err == nil {
			return text(v), nil
		}
		if time.Now().After(end) || c.s.ending.Err() != nil {
			return "", fmt.Errorf("%s: %w", strings.Join(args, " "), err)
		}
	}
}

// allShardsLed returns an error unless a node knows all shards that were split off, and their
// leaders.
func (c *cluster) allShardsLed(n *node) error {
	splits := int(c.splits.Load())
	if splits == 0 {
		return nil
	}
	type shard struct{ Leader string }
	var status struct{ Shards []shard }
	reply, err := c.ask(n, "CLUSTER", "STATUS")
	if err == nil {
		err = json.Unmarshal([]byte(reply), &status)
	}
	if err == nil && (len(status.Shards) != 1+splits || slices.Contains(status.Shards, shard{})) {
		err = fmt.Errorf("after %d splits it knows the leaders %v", splits, status.Shards)
	}
	return err
}

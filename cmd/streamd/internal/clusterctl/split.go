package clusterctl

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

// Splitter carries out `streamd cluster split`.
type Splitter struct {
	*Admin
	Request           SplitRequest
	Check, Yes, Force bool
	Confirm           func(question string) error
}

// Run shows the plan, asks, and splits.
func (s *Splitter) Run() error {
	status, err := Status(s.Conn)
	if errors.Is(err, resp.ErrNoCluster) {
		return fmt.Errorf("%s is a single server: restart it as a cluster first, with cluster-adopt yes (docs/grow.md)", s.Addr)
	}
	if err != nil {
		return err
	}
	if err := knowsSplits(status); err != nil {
		return err
	}
	if status.Split != nil && !s.Check {
		if s.Request.Shard > 0 && s.Request.Slots == nil { // a repeated command must not halve the shard again
			return errors.New("cannot split: another split is under way: " + DescribeSplit(status.Split))
		}
		if status, err = s.awaitSplit(); err != nil {
			return err
		}
	}
	shards, err := shardMapOf(status)
	if err != nil {
		return err
	}
	steps, done, err := shards.plan(s.Request)
	switch {
	case err != nil:
		return err
	case done != "":
		s.say("%s", done)
	case len(steps) > 0:
		if err := s.preview(steps); err != nil {
			return err
		}
	}
	if len(shards) == 1 && (status.Standalone || status.StandalonePort != 0) {
		s.noteStandalone()
	}
	if s.Check {
		return s.listObstacles(status, shards)
	}
	if len(steps) == 0 {
		return nil
	}
	if !s.Yes {
		if err := s.ask(); err != nil {
			return err
		}
	}
	return s.splitAll(steps)
}

// preview shows what each split would move.
func (s *Splitter) preview(steps []splitStep) error {
	t := &cli.Table{}
	t.Row("FROM", "TO", "SLOTS", "KEYS", "MEMORY", "ON DISK", "PAUSE")
	for _, step := range steps {
		c, err := s.checkSlots(step.Range)
		if err != nil {
			return err
		}
		if !c.SlotRules && !s.Check {
			return errors.New("cannot split: slot rules are off. Run `streamd cluster split --check`, then `streamd cluster slot-rules on`")
		}
		t.Row(strconv.Itoa(step.from), strconv.Itoa(step.to), step.slots(), strconv.FormatInt(c.Keys, 10),
			cli.Mebibytes(c.Bytes), cli.Mebibytes(c.DiskBytes), fmt.Sprintf("about %d ms", c.PauseMS))
	}
	return t.Print(s.Out)
}

// noteStandalone says what the first split changes for the clients of standalone-port.
func (s *Splitter) noteStandalone() {
	s.say("with several shards, standalone-port differs from one Redis (docs/one-address.md#several-shards):")
	s.say("  the keys of a command, transaction or script must share a slot, and there is only database 0")
	s.say("  all its clients meet at one node, which forwards commands to the other leaders")
	s.say("  SCAN, KEYS, DBSIZE and XQUEUES fail unless that node has a replica of each shard")
	s.say("  FLUSHALL and CLIENT TRACKING work fully only while that node leads all shards")
}

// ask returns an error unless the user agrees.
func (s *Splitter) ask() error {
	answer := make(chan error, 1)
	go func() { answer <- s.Confirm("A split cannot be undone. Go on?") }() // Ctrl-C does not end a read
	select {
	case err := <-answer:
		return err
	case <-s.Context().Done():
		return s.Context().Err()
	}
}

func (s *Splitter) splitAll(steps []splitStep) error {
	for i, step := range steps {
		shard, err := s.split(step)
		// A node may still be busy with the previous split.
		for end := time.Now().Add(electionTimeout); i > 0 && isBusy(err) && time.Now().Before(end) && s.Sleep(pollInterval); {
			shard, err = s.split(step)
		}
		switch {
		case err == nil:
			s.say("shard %d serves the slots %s", shard, step.slots())
		case connect.ReplicaBehind.In(err) && !s.Force, connect.CrossSlotScripts.In(err):
			return fmt.Errorf("%w; add --force to split anyway", err)
		case connect.SplitRefused.In(err), connect.Code(err) == "NOPERM":
			return err
		default:
			return fmt.Errorf("%w. The split may still be running; "+
				"`streamd cluster split --slots %s` is safe to repeat", err, step.slots())
		}
	}
	s.say("`streamd cluster rebalance` spreads the shards over the nodes")
	return nil
}

func isBusy(err error) bool { return connect.ReplicaBehind.In(err) || connect.SplitUnderWay.In(err) }

// split returns the number of the new shard. If that takes long, it says what the cluster waits
// for.
func (s *Splitter) split(step splitStep) (int64, error) {
	words := []string{"CLUSTER", "SPLIT", strconv.Itoa(step.First), strconv.Itoa(step.Last)}
	if s.Force {
		words = append(words, "FORCE")
	}
	ctx, cancel := context.WithCancel(s.Context())
	watcher, ended := &Admin{s.Endpoint().Conn(ctx, s.Addr), s.Out}, make(chan struct{})
	go func() {
		defer close(ended)
		defer watcher.Close()
		for watcher.Sleep(2 * time.Second) {
			_, _ = watcher.awaitSplit() // the command itself reports errors
		}
	}()
	v, err := s.Do(words...)
	cancel()
	<-ended
	shard, _ := v.Int()
	return shard, err
}

// awaitSplit reports on the split that is under way until it ends.
func (a *Admin) awaitSplit() (*admin.ClusterStatus, error) {
	for said := ""; a.Sleep(pollInterval); {
		status, err := Status(a.Conn)
		if err != nil || status.Split == nil {
			return status, err
		}
		if now := DescribeSplit(status.Split); now != said {
			said = now
			a.say("splitting %s", now)
		}
	}
	return nil, a.Context().Err()
}

// DescribeSplit says how far a split is.
func DescribeSplit(s *admin.ClusterStatusSplit) string {
	text := fmt.Sprintf("%s from shard %d to shard %d: %s", s.Slots, s.From, s.To, s.Phase)
	if s.WaitingFor != "" {
		text += ", waiting for " + s.WaitingFor
	}
	return text
}

package backups

import (
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

// steadyLoad sends a transaction of 20 entries of 1 KB to a server or cluster at each step.
type steadyLoad struct {
	name    string
	nodes   []*kit.Process
	client  *kit.Client
	digests map[int64]string

	slowest                    time.Duration // these four are the highest of one phase
	behindS, rssBytes, spooled int
}

func (l *steadyLoad) step(random *rand.ChaCha8, measure bool) {
	requests, value := resp.AppendRequest(nil, "MULTI"), make([]byte, 500)
	for range 20 {
		_, _ = random.Read(value)
		requests = resp.AppendRequest(requests, "XADD", "jobs", "MAXLEN", "1000", "*", "f", hex.EncodeToString(value))
	}
	c, began := l.client, time.Now()
	if _, err := c.Conn.Write(resp.AppendRequest(requests, "EXEC")); err != nil {
		c.T.Fatal(err)
	}
	for range 22 {
		if err := c.Read().Err(); err != nil {
			c.T.Fatal(err)
		}
	}
	l.slowest = max(l.slowest, time.Since(began))
	if measure {
		l.behindS = max(l.behindS, c.Number("backup", "backup_behind_seconds"))
		l.spooled = max(l.spooled, c.Number("backup", "backup_spool_bytes"))
		l.rssBytes = max(l.rssBytes, c.Number("memory", "used_memory_rss"))
	}
}

// TestBackupThroughOutages logs its figures, and checks that the backup has no gap.
func TestBackupThroughOutages(t *testing.T) {
	suite.VeryLong(t, "the target is away for ten minutes")
	t.Parallel()
	s3, random := s3test.Start(t), rand.NewChaCha8([32]byte{})
	single := kit.StartStreamd(t, kit.Binary, append(s3.Flags(), "--backup-target", s3.Target("server"))...)
	three := kit.StartTrio(t, kit.Binary, append(s3.Flags(), "--backup-target", s3.Target("cluster"), "--cluster-timing", "slow")...)
	loads := []*steadyLoad{
		{name: "server", nodes: []*kit.Process{single}, client: single.Client(), digests: map[int64]string{}},
		{name: "cluster", nodes: three.Nodes, client: three.Leader().Client(), digests: map[int64]string{}},
	}
	type phase struct {
		name  string
		fault s3test.Fault
	}
	minutes := slices.Concat([]phase{{"well", nil}}, slices.Repeat([]phase{{"away", s3test.Away}}, 10), []phase{
		{"back", nil}, {"2 s a request", s3test.Slow(2 * time.Second)}, {"every third", s3test.EveryThird()}, {"well", nil},
	})
	steps := time.NewTicker(50 * time.Millisecond)
	defer steps.Stop()
	for _, minute := range minutes {
		s3.SetFault(minute.fault)
		for n := range 1200 {
			<-steps.C
			for _, l := range loads {
				l.step(random, n%10 == 0)
				if n == 600 {
					l.digests[nextMS()] = string(l.client.Do("DEBUG", "DIGEST").Text)
				}
			}
		}
		for _, l := range loads {
			t.Logf("%s, %s: slowest %v, RSS %d MiB, spool %d MiB, behind up to %d s, now %d s", l.name, minute.name,
				l.slowest, l.rssBytes>>20, l.spooled>>20, l.behindS, l.client.Number("backup", "backup_behind_seconds"))
			l.slowest, l.rssBytes, l.spooled, l.behindS = 0, 0, 0, 0
		}
	}
	lostMS := nextMS()
	for _, p := range append(three.Nodes, single) {
		p.Kill()
		if strings.Contains(p.Log.String(), s3test.SecretKey) {
			t.Error("the log has the secret key")
		}
	}
	for _, l := range loads {
		store, err := objects.Open(s3.Target(l.name), s3.Options())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(store.Close)
		h := (&uploads{t: t, store: store, digests: l.digests}).check(1)
		t.Logf("%s: the last %d ms are missing", l.name, lostMS-h.NewestMS())
	}
}

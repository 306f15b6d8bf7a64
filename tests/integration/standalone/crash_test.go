package standalone

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestKillUnderLoad kills the server with SIGKILL while clients of all kinds are at it, and compares what they know with
// what the next server says. The death of the process must lose nothing that was answered, whatever the policy.
func TestKillUnderLoad(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"always", "everysec"} {
		t.Run(policy, func(t *testing.T) { killUnderLoad(t, policy, suite.Pick(4, 25)) })
	}
}

func killUnderLoad(t *testing.T, policy string, kills int) {
	p := kit.StartStreamd(t, kit.PlainBinary, "--appendfsync", policy, "--stream-idmp-duration", "3600")
	c := p.Client()
	for _, s := range plainStreams {
		c.Want("+OK", "XGROUP", "CREATE", s, "g", "0", "MKSTREAM")
	}
	l := newLoad(p)
	v := &verdict{
		lastDelivered: map[string]stream.ID{}, lastGenerated: map[string]stream.ID{}, counts: map[string]int64{},
	}
	rnd := rand.New(rand.NewPCG(7, uint64(len(policy))))
	h, floor := l.all, 100*kills
	enough := func() bool {
		return h.answers >= floor && len(h.delivered) >= floor/10 && len(h.claimed) > 0 && h.rewrites >= max(1, kills/5) && len(h.windows) > 0
	}
	for kill := 0; kill < kills || !enough() && kill < 10*kills; kill++ { // on a slow machine little happens between two kills
		wait := l.run()
		stretch := 1 + kill/kills                                                // a claim follows many synced acknowledgements
		time.Sleep(time.Duration(stretch*(50+rnd.IntN(400))) * time.Millisecond) // the load runs; the kill falls anywhere
		p.Restart()
		wait()
		c := p.Client()
		if bad := v.judge(c, l.all); len(bad) > 0 {
			t.Fatalf("after kill %d:\n%s\nlog of the server:\n%s", kill+1, strings.Join(bad, "\n"), p.Log)
		}
		if kill%10 == 3 {
			sameAfterRestart(t, p)
		}
	}
	t.Logf("%d kills, %d answers, %d XADD, %d deliveries, %d claims, %d transactions, %d idempotent keys, %d rewrites",
		l.rounds, h.answers, len(h.adds), len(h.delivered), len(h.claimed), len(h.pairs), len(h.once), h.rewrites)
	if !enough() {
		t.Errorf("the run proves nothing: too little happened")
	}
}

// sameAfterRestart compares digests over an orderly restart, and over a rewrite and a kill.
func sameAfterRestart(t *testing.T, p *kit.Process) {
	t.Helper()
	before := p.Client().Do("DEBUG", "DIGEST").String()
	if code := p.Stop(); code != 0 {
		t.Fatalf("exit code %d after SIGTERM:\n%s", code, p.Log)
	}
	p.Start()
	c := p.Client()
	if after := c.Do("DEBUG", "DIGEST").String(); after != before {
		t.Fatalf("digest %s before and %s after an orderly restart", before, after)
	}
	kit.Rewrite(t, c)
	p.Restart()
	if after := p.Client().Do("DEBUG", "DIGEST").String(); after != before {
		t.Fatalf("digest %s before and %s after a rewrite and a kill", before, after)
	}
}

package backups

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestBackupCost logs the CPU time of two servers that take the same 50,000 XADD a second, one of
// them with a backup to a directory.
func TestBackupCost(t *testing.T) {
	suite.VeryLong(t, "it only measures")
	const inMS, seconds = 50, 20
	for _, pipeline := range []int{1, 50} {
		t.Run(fmt.Sprint("pipeline=", pipeline), func(t *testing.T) {
			servers := []*kit.Process{
				kit.StartStreamd(t, kit.PlainBinary),
				kit.StartStreamd(t, kit.PlainBinary, "--backup-target", t.TempDir()),
			}
			var clients []*kit.Client
			for _, p := range servers {
				for range inMS / pipeline {
					clients = append(clients, p.Client())
				}
			}
			random := rand.New(rand.NewPCG(1, 2))
			began := time.Now()
			var requests []byte
			for ms := range seconds * 1000 {
				<-time.After(time.Until(began.Add(time.Duration(ms) * time.Millisecond)))
				for i := range clients {
					requests = requests[:0]
					for range pipeline {
						value := fmt.Sprintf(`{"order":"%016x","customer":"%016x","state":"paid","cents":%05d,"shop":"no"}`,
							random.Uint64(), random.Uint64(), random.IntN(100_000))
						requests = resp.AppendRequest(requests, "XADD", "jobs", "MAXLEN", "~", "100000", "*", "f", value)
					}
					// The servers take turns in being first.
					if _, err := clients[(i+ms*len(clients)/2)%len(clients)].Conn.Write(requests); err != nil {
						t.Fatal(err)
					}
				}
				for _, c := range clients {
					for range pipeline {
						if err := c.Read().Err(); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
			took := time.Since(began)
			var cpu [2]time.Duration
			for i, p := range servers {
				p.Stop()
				cpu[i] = p.Cmd.ProcessState.UserTime() + p.Cmd.ProcessState.SystemTime()
			}
			t.Logf("in %v: %v without, %v with a backup: %+.1f %%", took, cpu[0], cpu[1], 100*(cpu[1].Seconds()/cpu[0].Seconds()-1))
		})
	}
}

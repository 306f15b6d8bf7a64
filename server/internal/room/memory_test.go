package room

import "testing"

const mib = 1 << 20

func TestProcessBudget(t *testing.T) {
	for name, c := range map[string]struct {
		Process
		used, data, temporary int64 // MiB
	}{
		"no limit":          {Process{Live: mib}, 1, 0, 0},
		"entries":           {Process{Limit: 1000 * mib}, 0, 800, 900},
		"small objects":     {Process{Limit: 1000 * mib, Scanned: 560 * mib}, 0, 730, 900},
		"a small container": {Process{Limit: 128 * mib, Scanned: 60 * mib}, 0, 80, 115},
		"a small backlog":   {Process{Limit: 128 * mib}, 0, 96, 115},
		"a tiny container":  {Process{Limit: 64 * mib, Scanned: 20 * mib}, 0, 32, 57},
		"buffers":           {Process{Limit: 1000 * mib, Live: 300 * mib, Data: 200 * mib}, 200, 700, 600},
		"new data":          {Process{Limit: 1000 * mib, Live: 200 * mib, Data: 200 * mib}, 500, 800, 400},
		"reservations":      {Process{Limit: 1000 * mib, Live: 100 * mib, Reserved: 100 * mib}, 0, 700, 900},
	} {
		if b := c.Budget(c.used * mib); b.DataBytes()/mib != c.data || b.TemporaryBytes/mib != c.temporary {
			t.Errorf("%s: %d MiB for data, and %d for reservations", name, b.DataBytes()/mib, b.TemporaryBytes/mib)
		}
	}
}

func TestMemoryStages(t *testing.T) {
	for b, ends := range map[Budget][]int64{
		{}:                                {},
		{MaxMemory: 3200}:                 {2400, 3000, 3200, 3300},
		{Limit: 4000, ProcessBytes: 3200}: {2000, 3000, 3200, 3300, 3360},
		{Limit: 4000, ProcessBytes: 3200, MaxMemory: 320}: {240, 300, 320, 330, 3360},
	} {
		for s, used := range ends {
			if b.Stage(used) != Stage(s) || b.Stage(used+1) != Stage(s+1) {
				t.Errorf("%+v: %v does not end at %d", b, Stage(s), used)
			}
		}
		if s := b.Stage(1 << 50); s != Stage(len(ends)) {
			t.Errorf("%+v: the last stage is %v", b, s)
		}
	}
}

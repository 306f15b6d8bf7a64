package room

import "testing"

func TestDiskStages(t *testing.T) {
	for d, want := range map[Disk]Stage{
		{}:                           Ample,
		{Guarded: true, Free: 200}:   Ample,
		{Guarded: true, Free: 199}:   Crowded,
		{Guarded: true, Free: 99}:    Full,
		{Guarded: true, Free: 49}:    Overfull,
		{PeersFull: true, Grown: 50}: Full,
		{PeersFull: true, Grown: 51}: Overfull,
	} {
		d.Reserve = 100
		d.DefaultReserve = 100
		if got := d.Stage(); got != want {
			t.Errorf("%+v is %v, want %v", d, got, want)
		}
	}
}

func TestDiskBudget(t *testing.T) {
	for name, c := range map[string]struct {
		free, log int64
		shards    [][2]int64 // snapshot and state
		reserve   int64
		stage     Stage
	}{
		"little data":         {780, 10, [][2]int64{{10, 10}}, 110, Ample},
		"a long log":          {200, 590, [][2]int64{{10, 10}}, 110, Tight},
		"a backlog":           {440, 160, [][2]int64{{200, 360}}, 460, Full},
		"the margin is used":  {410, 190, [][2]int64{{200, 390}}, 490, Overfull},
		"trimmed":             {440, 160, [][2]int64{{200, 0}}, 100, Ample},
		"small keys":          {690, 10, [][2]int64{{100, 900}}, 210, Ample},
		"one shard at a time": {400, 0, [][2]int64{{200, 200}, {200, 200}}, 300, Crowded},
	} {
		f := Files{Free: c.free, Log: c.log}
		for _, shard := range c.shards {
			f.AddShard(shard[0], shard[1], 0)
		}
		d := f.Disk()
		d.Guarded = true
		if d.Reserve != c.reserve || d.Stage() != c.stage || d.SnapshotDue(60) != (c.stage >= Tight) || d.SnapshotDue(0) {
			t.Errorf("%s: %+v is %v, want %v with a reserve of %d", name, d, d.Stage(), c.stage, c.reserve)
		}
	}
}

func TestLenientDiskTakesALargerBacklog(t *testing.T) {
	for free, want := range map[int64]Stage{600: Crowded, 499: Tight, 50: Tight, 49: Full, 24: Overfull} {
		d := Disk{Guarded: true, Lenient: true, Free: free, Snapshot: 400, Margin: 100, Reserve: 500, DefaultReserve: 500}
		if got := d.Stage(); got != want || d.SnapshotDue(60) != (free == 499) {
			t.Errorf("with %d free: %v, want %v; a snapshot is due: %v", free, got, want, d.SnapshotDue(60))
		}
	}
}

func TestLenientDiskKeepsRoomForEachJob(t *testing.T) {
	for jobs, want := range map[int64]int64{0: 5000, 10: 5000 + 10*jobLogBytes, 1000: 50_000} {
		d := Disk{Lenient: true, Jobs: jobs, Margin: 10_000, Reserve: 50_000}
		if got := d.Floor(); got != want {
			t.Errorf("%d jobs: %d bytes are kept, want %d", jobs, got, want)
		}
	}
}

func TestLastingRoom(t *testing.T) {
	for _, c := range []struct{ now, later, want int64 }{{20, 55, 55}, {20, 5, 20}, {20, 900, 70}, {0, -10, 0}} {
		o := Outlook{Disk: Disk{Margin: 50}, LaterRoom: c.later}
		if got := o.LastingRoom(c.now); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

package room

import (
	"testing"
	"time"
)

const mb = 1_000_000

// volume is a single server without bundles, whose snapshots take no time.
type volume struct {
	Payment
	size, others         int64
	log, snapshot, state int64
	finished, deleted    int64
	ratio                int64 // deleted bytes for each one that comes free
	uptime               time.Duration
	replicated           bool // it is a node of a cluster instead
}

func withHistory(size, history int64) *volume {
	v := &volume{size: size, snapshot: history, state: history, finished: history, ratio: 1}
	v.tick()
	return v
}

func (v *volume) HasFinished(bytes int64) bool { return v.finished > bytes }

func (v *volume) VolumeBytes() int64 { return v.size }

func lenient(f *Files) Disk {
	d := f.Disk()
	d.Guarded = true
	d.Lenient = true
	return d
}

func (v *volume) tick() {
	v.uptime += 100 * time.Millisecond
	f := Files{Free: v.size - v.others - v.log - v.snapshot, Log: v.log}
	f.AddShard(v.snapshot, v.state, 0)
	after := f.AfterSnapshots(0)
	v.Outlook = Outlook{Files: f, Disk: lenient(&f), State: v.state, Data: v.state, Later: lenient(&after)}
	v.Outlook.Disk.Lenient = !v.replicated
	v.Outlook.Later.Lenient = !v.replicated
	saving := v.Outlook.Disk.SnapshotDue(v.log)
	if saving {
		v.snapshot = v.state
		v.log = 0
	}
	v.Review(v.uptime, saving, v)
	paid := min(v.Due()/v.ratio, v.finished)
	v.Paid(paid * v.ratio)
	v.state -= paid
	v.finished -= paid
	v.deleted += paid
}

// add adds a MB in each tick, and then lets two seconds pass.
func (v *volume) add(megabytes int) {
	for range megabytes {
		v.Arrives(Additions)
		v.log += mb
		v.state += mb
		v.tick()
	}
	for range 20 {
		v.Arrives(Acks)
		v.tick()
	}
}

func TestOnlyAdditionsArePaidFor(t *testing.T) {
	for name, c := range map[string]struct{ history, others, added, least, most int64 }{
		"room for a snapshot":         {230, 0, 10, 0, 0},
		"a start beyond the limit":    {290, 0, 0, 0, 0},
		"additions beyond the limit":  {260, 0, 20, 19, 20},
		"additions in the reserve":    {300, 0, 20, 19, 23},
		"a start without room":        {500, 0, 100, 0, 0},
		"a neighbour":                 {100, 420, 0, 0, 0},
		"additions beside it":         {100, 420, 10, 9, 10},
		"it leaves no snapshot room":  {100, 500, 60, 0, 0},
		"too little history for room": {1, 0, 400, 0, 0},
	} {
		v := withHistory(670*mb, c.history*mb)
		v.others = c.others * mb
		v.add(0)
		v.add(int(c.added))
		if v.deleted < c.least*mb || v.deleted > c.most*mb {
			t.Errorf("%s: %d bytes are deleted, want %d to %d MB", name, v.deleted, c.least, c.most)
		}
	}
}

func TestBacklogPaysOnceItIsFinished(t *testing.T) {
	v := withHistory(1000*mb, 0)
	v.add(600)
	v.finished = 100 * mb
	v.add(1)
	v.finished = v.state
	v.add(0)
	if v.deleted > 0 {
		t.Fatalf("%d bytes went although no snapshot would fit, or nobody adds", v.deleted)
	}
	v.add(1)
	if v.log > 0 || v.state < 320*mb {
		t.Errorf("the log has %d bytes and the state %d, want a snapshot of nearly the free space", v.log, v.state)
	}
}

func TestFullDiskAfterAStart(t *testing.T) {
	for name, c := range map[string]struct {
		size, others, grows, shrinks int64
		recovers                     bool
	}{
		"a dedicated disk":       {1000, 50, 0, 0, true},
		"a neighbour":            {1300, 350, 0, 0, false},
		"a small, new neighbour": {1050, 0, 100, 0, false},
		"another ZFS dataset":    {1300, 0, 0, 350, false},
	} {
		v := withHistory(c.size*mb, 900*mb)
		v.others = c.others * mb
		v.add(0)
		v.add(0)
		v.others += c.grows * mb
		v.size -= c.shrinks * mb
		v.add(0)
		idle := v.deleted
		v.add(1)
		if idle > 0 || (v.deleted > 0) != c.recovers || v.Outlook.fits() != c.recovers {
			t.Errorf("%s: %d bytes are deleted, %d of them before an addition", name, v.deleted, idle)
		}
	}
}

func TestCreepingNeighbourIsNotPaidFor(t *testing.T) {
	v := withHistory(1000*mb, 300*mb)
	for range 690 {
		v.others += mb
		v.Arrives(Additions)
		v.log += 100
		v.state += 100
		v.tick()
	}
	if v.deleted > 2*690*100 {
		t.Errorf("%d bytes are deleted for 69,000 new ones", v.deleted)
	}
}

func TestCompressedHistoryKeepsUp(t *testing.T) {
	v := withHistory(1000*mb, 380*mb)
	v.ratio = 10
	v.add(300)
	if !v.Covers() || v.state > 450*mb {
		t.Errorf("the data has grown to %d bytes", v.state)
	}
}

func TestRefusalsAreDeferredOnce(t *testing.T) {
	v := withHistory(1000*mb, 400*mb)
	for range 2 {
		v.others = 590 * mb
		v.tick()
		first := v.Defers(v.uptime)
		v.add(0)
		if !first || v.Defers(v.uptime) {
			t.Fatal("want a wait, and then refusals")
		}
		v.others = 0
		v.add(0)
		v.Admit(1)
	}
	v.finished = 0
	v.tick()
	if v.Defers(v.uptime) {
		t.Error("an addition waits although nothing can pay")
	}
}

func TestReplayedGrowthIsForgiven(t *testing.T) {
	v := withHistory(1000*mb, 380*mb)
	v.state += 40 * mb
	v.Forgive()
	v.add(60)
	if v.state < 410*mb {
		t.Errorf("%d bytes are deleted for 60 MB", v.deleted)
	}
}

func TestPaidAdditionsKeepAPace(t *testing.T) {
	v := withHistory(1000*mb, 400*mb)
	if !v.Brakes() || !v.Admit(50*mb) || v.Admit(1) {
		t.Error("want one large addition, and then a pause")
	}
	v.tick()
	if !v.Admit(1) || withHistory(1000*mb, 300*mb).Brakes() {
		t.Error("additions wait after a review, or on a disk with room")
	}
}

func TestSurchargeOutlastsTheReserve(t *testing.T) {
	for name, c := range map[string]struct {
		replicated                  bool
		history, added, least, most int64
	}{
		"it keeps its size":                 {true, 440, 200, 415, 421},
		"it ends where a history stops":     {true, 440, 1000, 372, 378},
		"it begins only at the reserve":     {true, 390, 1000, 389, 392},
		"a single server has slack already": {false, 440, 1000, 400, 420},
	} {
		v := withHistory(1000*mb, c.history*mb)
		v.replicated = c.replicated
		v.finished += c.added * mb
		v.others = 200 * mb // comes and goes while nobody adds
		v.add(0)
		v.others = 0
		v.add(int(c.added))
		if v.state < c.least*mb || v.state > c.most*mb {
			t.Errorf("%s: %d bytes are kept, want %d to %d MB", name, v.state, c.least, c.most)
		}
	}
}

package group

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// modelDisk is a sink whose syncs take time. Its log grows at a steady rate.
type modelDisk struct {
	syncTime time.Duration
	logRate  int64 // bytes a second
	began    time.Time
	syncs    int
	err      error
}

func (*modelDisk) Write(p []byte) (int, error) {
	<-time.After(time.Duration(len(p))) // 1 GB a second
	return len(p), nil
}

func (d *modelDisk) Sync() error {
	d.syncs++
	<-time.After(d.syncTime)
	return d.err
}

func (d *modelDisk) logBytes() int64 {
	return int64(time.Since(d.began).Seconds() * float64(d.logRate))
}

func TestSnapshotThrottle(t *testing.T) {
	const (
		ms       = time.Millisecond
		pieces   = 128 << 20 / throttlePiece
		schedule = 128 << 20 * time.Second / throttleRate
	)
	for _, tt := range []struct {
		name               string
		disk               modelDisk
		mebibytes          int
		closing            bool
		minSyncs, maxSyncs int
		minTime, maxTime   time.Duration // simulated
	}{
		{"an idle log", modelDisk{}, 128, false, 0, 0, 0, 140 * ms},
		{"a steady log", modelDisk{logRate: 1 << 20}, 128, false, pieces, pieces, schedule - ms, schedule + ms},
		{"a closing node", modelDisk{logRate: 1 << 20}, 128, true, pieces, pieces, 0, 140 * ms},
		{"a flood", modelDisk{logRate: 400 << 20, syncTime: ms}, 128, false, 1, pieces / 4, 0, 200 * ms},
		{"slow syncs", modelDisk{logRate: 1 << 20, syncTime: 30 * ms}, 128, false, 1, pieces, 0, schedule * 3 / 2},
		{"a huge state", modelDisk{logRate: 1 << 20}, 4096, false, 32 * pieces, 32 * pieces, 0, maxPauseTime + 5000*ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := &tt.disk
			disk.began = time.Now()
			hurry := make(chan struct{})
			if tt.closing {
				close(hurry)
			}
			w := throttled(disk, disk.logBytes, hurry)
			data := make([]byte, 1<<20)
			for range tt.mebibytes {
				if n, err := w.Write(data); n != len(data) || err != nil {
					t.Fatalf("%s: wrote %d bytes: %v", tt.name, n, err)
				}
			}
			took := time.Since(disk.began)
			if disk.syncs < tt.minSyncs || disk.syncs > tt.maxSyncs || took < tt.minTime || took > tt.maxTime {
				t.Errorf("%s: %d syncs in %v", tt.name, disk.syncs, took)
			}
		})
	}
}

func TestSnapshotThrottleReportsAFailedSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &modelDisk{logRate: 1 << 20, began: time.Now(), err: errors.New("broken")}
		_, err := throttled(disk, disk.logBytes, nil).Write(make([]byte, 4*throttlePiece))
		if !errors.Is(err, disk.err) || disk.syncs != 1 {
			t.Errorf("got %v after %d syncs", err, disk.syncs)
		}
	})
}

package main

import (
	"errors"
	"math"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestMemoryLimit(t *testing.T) {
	fails := func(err error) memlimit.Provider { return func() (uint64, error) { return 0, err } }
	unlimited, unknown := fails(memlimit.ErrNoLimit), fails(errors.New("no such file"))
	for _, tt := range []struct {
		sources []memlimit.Provider
		want    int64
	}{
		{[]memlimit.Provider{memlimit.Limit(512 << 20), memlimit.Limit(8 << 30)}, 512 << 20},
		{[]memlimit.Provider{memlimit.Limit(16 << 30), memlimit.Limit(8 << 30)}, 8 << 30},
		{[]memlimit.Provider{unlimited, memlimit.Limit(8 << 30)}, 8 << 30},
		{[]memlimit.Provider{memlimit.Limit(math.MaxUint64), memlimit.Limit(8 << 30)}, 8 << 30},
		{[]memlimit.Provider{unknown, unlimited}, 0},
	} {
		if got := readMemoryLimit(tt.sources...); got != tt.want {
			t.Errorf("the limit is %d, want %d", got, tt.want)
		}
	}
	if got := heapLimit(0); got != math.MaxInt64 {
		t.Errorf("without a limit the heap may take %d", got)
	}
}

func TestFailedReadKeepsTheLimit(t *testing.T) {
	var failure error
	cgroup := keepingLast(func() (uint64, error) { return 256, failure })
	broken := errors.New("too many open files")
	for i, step := range []struct {
		err  error
		want int64
	}{{broken, 8192}, {nil, 256}, {broken, 256}, {memlimit.ErrNoLimit, 8192}} {
		failure = step.err
		if got := readMemoryLimit(cgroup, memlimit.Limit(8192)); got != step.want {
			t.Errorf("step %d: the limit is %d, want %d", i, got, step.want)
		}
	}
}

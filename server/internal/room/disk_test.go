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

package machine

import "testing"

func TestExportYieldsToSnapshot(t *testing.T) {
	m := New(1)
	export := m.Export()
	if m.Export() != nil || export.Spoilt() {
		t.Error("one export has displaced another")
	}
	snapshot := m.Freeze()
	if snapshot == nil || !export.Spoilt() {
		t.Fatal("an export has held up a snapshot")
	}
	export.Abandon()
	if m.Export() != nil || snapshot.Spoilt() {
		t.Error("an export has displaced a snapshot")
	}
}

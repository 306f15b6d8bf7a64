package pod

import (
	"strings"
	"testing"
)

func TestRollbackCheck(t *testing.T) {
	for _, tt := range []struct {
		name string
		pods string // + is ready; the last one is beyond the release's replicas
		to   revision
		want string
	}{
		{"healthy", "+++-", revision{Replicas: 3, Template: "old"}, ""},
		{"down", "----", revision{Replicas: 3, Template: "old"}, ""},
		{"stuck at the last pod", "++--", revision{Replicas: 3, Template: "old"}, ""},
		{"first pod broken", "-++-", revision{Replicas: 3, Template: "old"}, "s-0 is not ready"},
		{"second pod broken", "+-+-", revision{Replicas: 5, Template: "old"}, "s-1 is not ready"},
		{"no restart", "-++-", revision{Replicas: 3}, ""},
		{"the broken pod leaves", "+++-+-", revision{Replicas: 3, Template: "old"}, ""},
		{"kubectl scale", "++++", revision{Replicas: 3}, "s-3 runs"},
		{"other volumes", "++++-", revision{Replicas: 3, StorageBytes: 1}, "storage.size"},
	} {
		var ready []bool
		for _, state := range tt.pods {
			ready = append(ready, state == '+')
		}
		r := Rollback{from: revision{Name: "s", Replicas: len(ready) - 1}, to: tt.to}
		err := r.check(ready)
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestRollbackOf(t *testing.T) {
	for from, want := range map[string]string{
		``:                "none",
		`{"replicas":3}`:  "same size",
		`{"replicas":4}`:  "resizes",
		`{"replicas":-1}`: "error",
		`three`:           "error",
	} {
		variables := map[string]string{"HELM_ROLLBACK_FROM": from, "HELM_ROLLBACK_TO": `{"replicas":3}`}
		r, err := RollbackOf(func(name string) string { return variables[name] })
		got := "same size"
		switch {
		case err != nil:
			got = "error"
		case r == nil:
			got = "none"
		case r.Resizes():
			got = "resizes"
		}
		if got != want {
			t.Errorf("from %q: %s, want %s", from, got, want)
		}
	}
}

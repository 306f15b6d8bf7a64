package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/migrate/upload"
)

// TestUpload checks that the temporary key expires at every step, and that the value does not.
func TestUpload(t *testing.T) {
	s := newDefinedServer(t, "RPUSH part a")
	part := []byte(s.send("DUMP part"))
	for _, tt := range []struct {
		between    string
		mayEmpty   bool
		deadlineMS int64
		want       string // error, length, deadline
	}{
		{"PING", false, 0, "<nil> 2 -1"},
		{"PING", false, 1 << 50, "<nil> 2 1125899906842624"},
		{"PING", false, 1, "<nil> 0 -2"},
		{"DEL tmp", true, 0, "<nil> 1 -1"},
		{"DEL tmp", false, 0, string(upload.ErrLost) + " 0 -2"},
	} {
		v := upload.Value{Do: s.Do, Name: "tmp", MayEmpty: tt.mayEmpty}
		var err error
		for _, before := range []string{"DEL k", tt.between} {
			s.send(before)
			if err = v.Add(part); err == nil && strings.HasPrefix(s.send("PTTL tmp"), "-") {
				t.Errorf("%+v: the temporary key does not expire", tt)
			}
		}
		if err == nil {
			err = v.Rename("k", tt.deadlineMS, false)
		}
		if got := fmt.Sprintf("%v %s %s", err, s.send("LLEN k"), s.send("PEXPIRETIME k")); got != tt.want {
			t.Errorf("%+v: %s", tt, got)
		}
	}
}

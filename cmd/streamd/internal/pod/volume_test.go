package pod

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
)

func TestPrepare(t *testing.T) {
	const peers = "ENABLED=yes NAME=s-0 PEERS=s-0=127.0.0.1:1,s-1=127.0.0.1:2,s-2=127.0.0.1:3 "
	for _, tt := range []struct {
		pod, file string
		settings  string // each without STREAMD_CLUSTER_
		restores  bool
		note      string
	}{
		{"s-0", "lost+found", "", true, ""},
		{"s-0", aof.RestoreMark, "", true, ""},
		{"s-10", "lost+found", "", false, ""},
		{"s-0", "identity", "", false, "restored nothing"},
		{"s-0", "removed", "", false, "is empty now"},
		{"s-0", "lost+found", peers + "INSECURE_PEERS=yes", false, "waiting for the other pods"},
		{"s-0", "lost+found", peers + "TLS_CA_FILE=no TLS_CERT_FILE=no TLS_KEY_FILE=no", true, "upgrade the chart"},
	} {
		v := Volume{Pod: tt.pod, Dir: t.TempDir()}
		if err := os.WriteFile(filepath.Join(v.Dir, tt.file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		for setting := range strings.FieldsSeq(tt.settings) {
			v.Environ = append(v.Environ, "STREAMD_CLUSTER_"+setting)
		}
		var note string
		var restored bool
		v.Note = func(text string) { note = text }
		v.Restore = func() error {
			restored = true
			return nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // no peer answers
		if err := v.Prepare(ctx); err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("%+v: %v", tt, err)
		}
		if restored != tt.restores || !strings.Contains(note, tt.note) {
			t.Errorf("%+v: restored %t, with the note %q", tt, restored, note)
		}
	}
}

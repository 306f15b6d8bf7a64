package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/peer"
)

func TestCertsInExistingDirectory(t *testing.T) {
	for _, tt := range []struct{ before, removed, cluster, refusal string }{
		{before: "a", cluster: "streamd"},
		{before: "--cluster orders a b", cluster: "orders"},
		{before: "--cluster orders a", removed: "a.crt", cluster: "orders"},
		{before: "--server localhost; --cluster orders a", cluster: "orders"},
		{before: "--cluster orders a; --cluster mail b", refusal: "orders, mail: choose one with --cluster"},
		{before: "a", removed: "ca.key", refusal: "put that file back"},
		{before: "a", removed: "ca.crt", refusal: "put that file back"},
	} {
		dir := t.TempDir()
		certs := func(args string) (int, string, string) {
			return streamd(append([]string{"cluster", "certs", "--dir", dir}, strings.Fields(args)...)...)
		}
		for args := range strings.SplitSeq(tt.before, ";") {
			if code, _, stderr := certs(args); code != 0 {
				t.Fatal(stderr)
			}
		}
		if tt.removed != "" {
			if err := os.Remove(filepath.Join(dir, tt.removed)); err != nil {
				t.Fatal(err)
			}
		}
		files := directory(t, dir)
		code, _, stderr := certs("c")
		if tt.refusal != "" {
			if code == 0 || !strings.Contains(stderr, tt.refusal) || directory(t, dir) != files {
				t.Errorf("%+v: exit code %d, %s, files %s", tt, code, stderr, directory(t, dir))
			}
			continue
		}
		tls, err := peer.OpenTLS(filepath.Join(dir, "c.crt"), filepath.Join(dir, "c.key"), filepath.Join(dir, "ca.crt"))
		if err != nil {
			t.Fatal(tt, err, stderr)
		}
		if cluster, _ := tls.Name(); cluster != tt.cluster {
			t.Errorf("%+v: the certificate is for %s", tt, cluster)
		}
	}
}

package integration

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

const (
	// releasesDir has the data of each release that introduced new formats.
	releasesDir = "testdata/releases"
	// digestsFile has the digest of each state, in lines of the form NAME DIGEST.
	digestsFile = "digests"
)

// TestReleaseData opens data that earlier releases have written. Nothing is damaged or missing, and
// the server can continue with it.
func TestReleaseData(t *testing.T) {
	t.Parallel()
	releases, err := filepath.Glob(filepath.Join(releasesDir, "*", digestsFile))
	if err != nil || len(releases) == 0 {
		t.Fatal("there is no data of any release", err)
	}
	for _, file := range releases {
		dir := filepath.Dir(file)
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		digests := map[string]string{}
		for line := range strings.Lines(string(text)) {
			name, digest, _ := strings.Cut(strings.TrimSpace(line), " ")
			digests[name] = digest
		}
		t.Run(filepath.Base(dir), func(t *testing.T) {
			for _, policy := range []string{"always", "everysec"} {
				t.Run(policy, func(t *testing.T) {
					t.Parallel()
					openServer(t, filepath.Join(dir, policy+".tgz"), policy, digests[policy])
				})
			}
			t.Run("cluster", func(t *testing.T) {
				t.Parallel()
				openCluster(t, dir, digests["cluster"])
			})
			openBackups(t, dir, digests)
			t.Run("backup", func(t *testing.T) {
				t.Parallel()
				files := suite.ShortDir(t)
				unpack(t, filepath.Join(dir, "backup.tgz"), files)
				p := startRestored(t, filepath.Join(files, "all.backup"), "--cluster")
				p.eventually("cluster_state:ok", "CLUSTER", "INFO")
				p.eventually(cmp.Or(digests["backup"], digests["cluster"]), "DEBUG", "DIGEST") // p wins the shards one by one
				p.goesOn("{a}")
			})
		})
	}
}

func openServer(t *testing.T, file, policy, digest string) {
	p := newProcess(t, binary)
	data := filepath.Join(p.dir, "data")
	unpack(t, file, data)
	if code, out := runStreamd(t, "check", data); code != 0 || !strings.Contains(out, "no damage") {
		t.Errorf("check: code %d, %s", code, out)
	}
	logs := segments(t, data)
	if _, out := runStreamd(t, "inspect", logs[len(logs)-1]); !strings.Contains(out, ": 1 places are not what was written") { // the incomplete last frame
		t.Errorf("inspect: %s", out)
	}
	p.args = []string{"--port", "0", "--unixsocket", p.sock, "--dir", data, "--enable-debug-command", "yes", "--appendfsync", policy}
	p.launch()
	if got := p.digest(); got != digest {
		t.Fatalf("%s was written, and %s is read:\n%s", digest, got, p.log)
	}
	p.goesOn("")
	want := p.digest()
	if code := p.stop(); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, p.log)
	}
	p.start()
	if got := p.digest(); got != want {
		t.Errorf("%s before a restart, %s after it", want, got)
	}
	rewrite(t, p.client())
	p.restart()
	if got := p.digest(); got != want {
		t.Errorf("%s before a snapshot, %s after it", want, got)
	}
}

// releaseNodes returns the arguments for the three nodes in testdata/releases, with ports that are
// free now.
func releaseNodes(t *testing.T) (args [3][]string) {
	var peers []string
	for i := range args {
		addr := freeAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		name := fmt.Sprintf("node-%d", i+1)
		peers = append(peers, name+"="+addr)
		args[i] = []string{"--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-forward", "yes", "--cluster-port", port,
			"--cluster-name", name}
	}
	for i := range args {
		args[i] = append(args[i], "--cluster-peers", strings.Join(peers, ","))
	}
	return args
}

// openCluster starts the three nodes with new addresses.
func openCluster(t *testing.T, dir, digest string) {
	c := &trio{t: t}
	for i, args := range releaseNodes(t) {
		p := newProcess(t, binary)
		data := filepath.Join(p.dir, "data")
		unpack(t, filepath.Join(dir, fmt.Sprintf("node-%d.tgz", i+1)), data)
		if code, out := runStreamd(t, "check", data); code != 0 || !strings.Contains(out, "no damage") {
			t.Errorf("check: code %d, %s", code, out)
		}
		p.args = append([]string{"--port", freePort(t), "--unixsocket", p.sock, "--dir", data, "--enable-debug-command", "yes"}, args...)
		c.nodes = append(c.nodes, p)
		p.launch()
	}
	c.replicated(2)
	c.sameAll()
	for _, p := range c.nodes {
		client := p.client()
		client.want("+OK", "READONLY")
		if got := client.do("DEBUG", "DIGEST").String(); got != digest {
			t.Fatalf("%s was written, and %s is read:\n%s", digest, got, p.log)
		}
	}
	c.nodes[0].goesOn("{a}")
	c.nodes[1].goesOn("{b}")
	c.sameAll()
	for _, p := range c.nodes {
		p.restart()
	}
	c.replicated(2)
	c.nodes[2].client().want(":11", "XLEN", "s{a}")
	c.sameAll()
}

// goesOn uses the keys that keyOps has made.
func (p *process) goesOn(tag string) {
	p.t.Helper()
	c := p.client()
	c.want(`"99-1"`, "XADD", "s"+tag, "99-1", "new", "entry")
	c.want(`*1[*2["s`+tag+`", *1[*2["99-1", *2["new", "entry"]]]]]`, "XREADGROUP", "GROUP", "late", "a", "STREAMS", "s"+tag, ">")
	c.want(":1", "XACK", "s"+tag, "late", "99-1")
	c.want(`"v"`, "GET", "volatile"+tag)
	c.want(":-41", "INCR", "n"+tag)
}

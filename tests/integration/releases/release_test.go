package releases

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

const (
	// releasesDir has the data of each release that introduced new formats.
	releasesDir = "../testdata/releases"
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
	if race.Enabled {
		releases = releases[len(releases)-1:] // the quick run opens all, in a quarter of the time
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
			t.Parallel()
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
			if digest, ok := digests["settled"]; ok { // since 0.8.0
				t.Run("settled", func(t *testing.T) {
					t.Parallel()
					openSettled(t, filepath.Join(dir, "settled.tgz"), digest)
				})
			}
			t.Run("backup", func(t *testing.T) {
				t.Parallel()
				files := suite.ShortDir(t)
				unpack(t, filepath.Join(dir, "backup.tgz"), files)
				p := kit.StartRestored(t, filepath.Join(files, "all.backup"), "--cluster")
				p.Eventually("cluster_state:ok", "CLUSTER", "INFO")
				p.Eventually(cmp.Or(digests["backup"], digests["cluster"]), "DEBUG", "DIGEST") // p wins the shards one by one
				goesOn(p, "{a}")
			})
		})
	}
}

func openServer(t *testing.T, file, policy, digest string) {
	p := kit.NewProcess(t, kit.Binary)
	data := filepath.Join(p.Dir, "data")
	unpack(t, file, data)
	if code, out := kit.RunStreamd(t, "check", data); code != 0 || !strings.Contains(out, "no damage") {
		t.Errorf("check: code %d, %s", code, out)
	}
	logs := kit.Segments(t, data)
	// the incomplete last frame
	if _, out := kit.RunStreamd(t, "inspect", logs[len(logs)-1]); !strings.Contains(out,
		": damaged places in the file: 1\n") {
		t.Errorf("inspect: %s", out)
	}
	p.Args = []string{"--port", "0", "--unixsocket", p.Sock, "--dir", data, "--enable-debug-command", "yes", "--appendfsync", policy}
	p.Launch()
	if got := p.Digest(); got != digest {
		t.Fatalf("%s was written, and %s is read:\n%s", digest, got, p.Log)
	}
	goesOn(p, "")
	want := p.Digest()
	if code := p.Stop(); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, p.Log)
	}
	p.Start()
	if got := p.Digest(); got != want {
		t.Errorf("%s before a restart, %s after it", want, got)
	}
	kit.Rewrite(t, p.Client())
	p.Restart()
	if got := p.Digest(); got != want {
		t.Errorf("%s before a snapshot, %s after it", want, got)
	}
}

// releaseNodes returns the arguments for the three nodes in testdata/releases, with ports that are
// free now.
func releaseNodes(t *testing.T) (args [3][]string) {
	var peers []string
	for i := range args {
		addr := kit.FreeAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		name := fmt.Sprintf("node-%d", i+1)
		peers = append(peers, name+"="+addr)
		args[i] = []string{
			"--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-forward", "yes", "--cluster-port", port,
			"--cluster-name", name,
		}
	}
	for i := range args {
		args[i] = append(args[i], "--cluster-peers", strings.Join(peers, ","))
	}
	return args
}

// openCluster starts the three nodes with new addresses.
func openCluster(t *testing.T, dir, digest string) {
	c := &kit.Trio{T: t}
	for i, args := range releaseNodes(t) {
		p := kit.NewProcess(t, kit.Binary)
		data := filepath.Join(p.Dir, "data")
		unpack(t, filepath.Join(dir, fmt.Sprintf("node-%d.tgz", i+1)), data)
		if code, out := kit.RunStreamd(t, "check", data); code != 0 || !strings.Contains(out, "no damage") {
			t.Errorf("check: code %d, %s", code, out)
		}
		p.Args = append([]string{
			"--port", kit.FreePort(t), "--unixsocket", p.Sock, "--dir", data, "--enable-debug-command", "yes",
		}, args...)
		p.Args = append(p.Args, kit.Timing()...)
		c.Nodes = append(c.Nodes, p)
		p.Launch()
	}
	c.Replicated(2)
	c.SameAll()
	for _, p := range c.Nodes {
		client := p.Client()
		client.Want("+OK", "READONLY")
		if got := client.Do("DEBUG", "DIGEST").String(); got != digest {
			t.Fatalf("%s was written, and %s is read:\n%s", digest, got, p.Log)
		}
	}
	goesOn(c.Nodes[0], "{a}")
	goesOn(c.Nodes[1], "{b}")
	c.SameAll()
	for _, p := range c.Nodes {
		p.Restart()
	}
	c.Replicated(2)
	c.Nodes[2].Client().Want(":11", "XLEN", "s{a}")
	c.SameAll()
}

// goesOn uses the keys that keyOps has made.
func goesOn(p *kit.Process, tag string) {
	p.T.Helper()
	c := p.Client()
	c.Want(`"99-1"`, "XADD", "s"+tag, "99-1", "new", "entry")
	c.Want(`*1[*2["s`+tag+`", *1[*2["99-1", *2["new", "entry"]]]]]`, "XREADGROUP", "GROUP", "late", "a", "STREAMS", "s"+tag, ">")
	c.Want(":1", "XACK", "s"+tag, "late", "99-1")
	c.Want(`"v"`, "GET", "volatile"+tag)
	c.Want(":-41", "INCR", "n"+tag)
	if n, _ := c.Do("EXISTS", "grace"+tag, "cold"+tag).Int(); n == 2 { // since 0.7.0
		c.Want(`*2[*2["4102444800000-1099511627776", *2["f", "later"]], *2["4102444800000-1099511627778", *2["f", "later"]]]`,
			"XDELAYED", "cold"+tag, "COUNT", "2")
		c.Want(":2", "XLEN", "grace"+tag)
		c.Want(":1", "XLEN", "spared-dead"+tag)
	}
}

func TestAdoptionOfReleaseData(t *testing.T) {
	suite.Long(t, "it starts two servers for each release")
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(releasesDir, "*", "everysec.tgz"))
	if err != nil || len(files) < 3 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		first, second := filepath.Join(suite.ShortDir(t), "data"), filepath.Join(suite.ShortDir(t), "data")
		unpack(t, file, first)
		unpack(t, file, second)
		args, _ := kit.NodeSettings(t, "--cluster-adopt", "yes", "--dir", second)
		server, node := kit.StartStreamd(t, kit.Binary, "--dir", first), kit.StartTCP(t, kit.Binary, args...)
		node.Eventually("cluster_state:ok", "CLUSTER", "INFO")
		node.Eventually(server.Digest(), "DEBUG", "DIGEST")
		goesOn(node, "")
		server.Kill()
		node.Kill()
		if code, out := kit.RunStreamd(t, "check", second); code != 0 {
			t.Errorf("%s: %s", file, out)
		}
	}
}

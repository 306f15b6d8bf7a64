package releases

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// calls are the command lines of the manuals that have not run yet.
type calls struct {
	*shell
	left []string
}

// TestCallsOfManuals runs each call of streamd in the code blocks of all released manuals. A scene
// prepares what its calls assume, and chooses among those that earlier scenes have left. A
// directory stands for a bucket.
func TestCallsOfManuals(t *testing.T) {
	t.Parallel()
	c := calls{left: inManuals(t, callPattern)}
	complete := true
	for _, scene := range []struct {
		name string
		play func()
	}{
		{"syntax", c.syntax}, {"certificates", c.certificates}, {"queues", c.queues}, {"imports", c.imports},
		{"readme", c.readme}, {"backups", c.backups}, {"servers", c.servers}, {"cluster", c.cluster},
	} {
		played := false
		t.Run(scene.name, func(t *testing.T) {
			c.shell = newShell(t)
			scene.play()
			played = true
		})
		complete = complete && played
	}
	if complete && len(c.left) > 0 {
		t.Errorf("no scene runs these calls:\n%s", strings.Join(c.left, "\n"))
	}
}

// callPattern finds the calls in indented blocks.
const callPattern = `(?m)^ {4,}(?:\$ )?((?:echo '.*' \| )?streamd [^\[#\n][^#\n]*)`

// take removes the calls that match a pattern, and returns them.
func (c *calls) take(pattern string) (taken []string) {
	c.t.Helper()
	matches := regexp.MustCompile(pattern).MatchString
	for _, line := range c.left {
		if matches(line) {
			taken = append(taken, line)
		}
	}
	if taken == nil {
		c.t.Fatalf("no call matches %s", pattern)
	}
	c.left = slices.DeleteFunc(c.left, matches)
	return taken
}

// each runs the calls that match a pattern, each in the place of CALL in a script.
func (c *calls) each(pattern, script string) {
	c.t.Helper()
	for _, line := range c.take(pattern) {
		c.run(strings.Replace(script, "CALL", line, 1))
	}
}

// eachUntil is each for calls that go on until they are interrupted.
func (c *calls) eachUntil(pattern, ready string) {
	c.t.Helper()
	for _, line := range c.take(pattern) {
		c.write("output", "") // or ready could see that of the previous call
		p := c.start(line+" > output", ready)
		if code := p.Stop(syscall.SIGINT); code != 0 {
			c.t.Errorf("%s: exit code %d\n%s", line, code, p.Log)
		}
	}
}

// syntax checks only the flags of calls that need fixed ports or a versioned bucket.
func (c *calls) syntax() {
	c.means("s3://", "")
	c.each(`cluster demo|\?at=`, "CALL --help")
}

func (c *calls) certificates() {
	c.each(`cluster certs`, "rm -rf certs; certs=certs; CALL; test -s certs/ca.crt")
}

func (c *calls) queues() {
	p := kit.StartTCP(c.t, kit.PlainBinary)
	c.talksTo(p)
	p.Client().RunLines("XGROUP CREATE orders billing 0 MKSTREAM MAXDELIVER 1", "XADD orders * amount 500")
	c.write("orders.csv", "item,amount\npen,150\n")
	c.write("bill.py", "#!/bin/sh\necho ran >> output; echo bank does not answer >&2; exit 1\n")
	c.write("send.py", "#!/bin/sh\ncat >> sent\n")
	c.run("chmod +x bill.py send.py")
	c.each(`streamd (add|ping|status$|queues)`, "CALL")
	c.each(`export`, "rm -f orders.jsonl; CALL; grep pen orders.jsonl")
	c.eachUntil(`tail .* -f`, "redis-cli XADD orders '*' amount 101; grep 101 output")
	c.eachUntil(`work orders`, "redis-cli XADD orders '*' item pen; test -s output; "+
		"redis-cli XRANGE '{orders}:dead' - + | grep pen")
	c.eachUntil(`work '\{mail`, "redis-cli XADD '{mail}:low' '*' to ann; grep ann sent")
	c.eachUntil(`work jobs:mail`, "redis-cli XADD jobs:mail '*' to bob; grep bob sent")
	c.each(`tail`, "CALL | grep pen")
	c.each(`redrive`, "CALL")
	c.each(`definitions`, "CALL; grep billing queues.yaml")
	c.each(`apply`, "CALL")
}

// readme runs the README's examples for a server that stays up. TestReadmeCrash, TestTutorial and
// TestProductionChecklist have the other fenced blocks.
func (c *calls) readme() {
	for _, r := range suite.Releases {
		page := kit.RunTool(c.t, "", "git", "show", r.Commit+":README.md")
		for _, rest := range strings.Split(page, "```sh\n")[1:] {
			script, _, _ := strings.Cut(rest, "```")
			if !strings.Contains(script, " sales ") { // the stream of TestReadmeCrash
				c.talksTo(kit.StartTCP(c.t, kit.PlainBinary))
				c.run(script)
			}
		}
	}
}

func (c *calls) imports() {
	old, next := kit.StartSource(c.t, kit.Tool(c.t, "redis-server")), kit.StartTCP(c.t, kit.PlainBinary)
	c.talksTo(next)
	c.means("OLD", old.Addr, "ANY-PRIMARY", old.Addr, "NEW", next.Addr)
	old.Client().RunLines("XADD orders * item pen", "SAVE")
	c.run("mkdir backup; cp " + old.Dir + "/dump.rdb .; cp dump.rdb backup")
	c.each(`import.* (--check|--users)`, "CALL")
	c.each(`import.*(dump.rdb|--scan)`, "CALL; "+hasPen+"; redis-cli FLUSHALL")
	c.eachUntil(`import.* --follow`, hasPen)
	c.each(`import.* --verify`, "CALL")
	c.each(`import --switch`, "CALL; redis-cli XADD orders '*' item ink")
	c.each(`import.* --back`, "CALL")
	old.Client().Want(":2", "XLEN", "orders")
}

const hasPen = "redis-cli XRANGE orders - + | grep pen"

// writeKeys makes the files for encrypted backups.
func (c *calls) writeKeys() {
	key := kit.Must[*age.HybridIdentity](c.t)(age.GenerateHybridIdentity())
	c.means("age1…", key.Recipient().String())
	for _, dir := range []string{"", "run/", "etc/streamd/"} {
		c.write(dir+"backup.key", key.String()+"\n")
		c.write(dir+"s3.credentials", "[default]\naws_access_key_id = test\naws_secret_access_key = test\n")
	}
}

func (c *calls) backups() {
	c.writeKeys()
	c.run("mkdir -p backup/orders var/lib")
	target := c.dir + "/backup/orders"
	p := kit.StartTCP(c.t, kit.PlainBinary, "--backup-target", target, "--backup-interval", "200ms")
	c.talksTo(p)
	p.Client().RunLines("XADD orders * item pen")
	p.Eventually("+OK", "SAVE") // the first backup may be writing its snapshot
	p.Client().RunLines("XADD orders * item ink")
	moment := time.UnixMilli(kit.Uploaded(c.t, target)).UTC().Format(time.RFC3339Nano)
	c.means("'10m ago'", moment, "14:02", moment)
	plain := c.words
	c.means(" /backup/orders", " encrypted", "s3://backups/orders", "encrypted")
	c.each(`backup /backup.* age1`, "CALL")
	c.each(`(verify|restore) .*--identity`, "rm -rf var/lib/*; CALL")
	c.words = plain

	c.means("settle TARGET", "settle "+target)
	c.each(`backup (list|verify|settle)`, "CALL")
	for _, line := range c.take(`restore .* --to `) {
		c.run("redis-cli DEL orders")
		kit.Uploaded(c.t, target)
		c.run(line + "; " + hasPen)
	}
	kit.Uploaded(c.t, target)
	c.run("cp $(find " + p.GivenDir() + " -name '*.snap' | tail -1) backup/00000000000000023021-0.snap")
	c.each(`restore (/backup/(orders |0)|s3:)`, "rm -rf DIR var/lib/*; CALL | grep '1 key'")

	c.means(" /backup/orders", " manual")
	c.each(`backup /backup`, "CALL; streamd backup verify manual")
	c.each(`restore .*manifests`, "CALL | grep '1 key'")

	p.Client().RunLines("XADD orders * item pen")
	p.Kill()
	c.means("DIR", p.GivenDir(), "INDEX", "0")
	c.each(`check DIR`, "CALL")
	segments := kit.Segments(c.t, p.GivenDir())
	c.run("cp " + segments[len(segments)-1] + " FILE.dropped")
	c.talksTo(kit.StartTCP(c.t, kit.PlainBinary))
	c.each(`inspect`, "CALL; "+hasPen)
}

func (c *calls) servers() {
	c.writeKeys()
	c.write("etc/redis/redis.conf", "bind 127.0.0.1\nsave 3600 1\n")
	for _, line := range c.take(`^streamd (--|redis-server)`) {
		c.run("rm -rf backup var; mkdir -p backup/orders var/lib")
		c.start(line, "streamd ping").Kill()
	}
	c.run("streamd cluster certs --server localhost,127.0.0.1")
	c.write("secure.conf", serverCertificate+"tls-port "+kit.FreePort(c.t))
	c.eachUntil(`secure.conf`, "streamd ping")
}

const serverCertificate = `tls-cert-file certs/server.crt
tls-key-file certs/server.key
tls-ca-cert-file certs/ca.crt
tls-auth-clients optional
`

// startNodes starts the nodes a to d. Lines then go to a.
func (c *calls) startNodes() (nodes []*suite.Process, tlsAddr string) {
	c.run("streamd cluster certs --server 127.0.0.1 a b c d")
	first := &kit.Process{Addr: kit.FreeAddr(c.t)}
	for _, name := range []string{"a", "b", "c", "d"} {
		peer := kit.FreeAddr(c.t)
		tlsAddr = kit.FreeAddr(c.t)
		c.port = kit.FreePort(c.t)
		if name == "a" {
			c.port = kit.PortIn(first.Addr)
			c.means("10.0.0.1:16379", peer)
		}
		c.write(name+".conf", fmt.Sprintf(serverCertificate+`cluster-enabled yes
			cluster-tls-ca-file certs/ca.crt
			cluster-tls-cert-file certs/%[1]s.crt
			cluster-tls-key-file certs/%[1]s.key
			dir %s
			cluster-port %s
			tls-port %s`, name, filepath.Join(c.dir, strings.ToUpper(name)), kit.PortIn(peer), kit.PortIn(tlsAddr)))
		lines := c.take(" " + name + ".conf")
		c.left = append(c.left, lines[1:]...)
		nodes = append(nodes, c.start(lines[0]+" "+strings.Join(kit.PatientNodes(), " "), "streamd ping"))
	}
	c.talksTo(first)
	return nodes, tlsAddr
}

func (c *calls) cluster() {
	c.writeKeys()
	nodes, tlsAddr := c.startNodes()
	c.means("10.0.0.1:6379 --tls", tlsAddr+" --tls")
	c.await("streamd cluster status")
	c.run(`echo '{"item": "pen"}' | streamd add orders`)
	c.each(`cluster (status|nodes|backup|slot-rules|split --check)`, "CALL")
	c.each(`split 1$`, "echo y | CALL")
	c.each(`split 1 `, "echo y | CALL")
	c.run("streamd backup /backup/orders --backup-recipient age1…")

	// The copies are the disks of two nodes that have survived.
	for _, p := range nodes[:2] {
		_ = p.Process.Signal(syscall.SIGSTOP)
	}
	c.run("mkdir saved; cp -a A B saved")
	for _, p := range nodes[:2] {
		_ = p.Process.Signal(syscall.SIGCONT)
	}
	c.means(" A B", " saved/A saved/B")
	advice := c.run(c.take(`salvage A B$`)[0])
	accept := regexp.MustCompile(`--accept (1=\d+,2=\d+)\S*`).FindStringSubmatch(advice)
	if accept == nil {
		c.t.Fatalf("no values for --accept in\n%s", advice)
	}
	c.means("1=81734,2=80211,", accept[1]+",", "--accept 1=81734,2=80211;", accept[0]+";")
	c.each(`salvage`, "rm -f last.backup; CALL; test -s last.backup")
	c.each(`restore .*\.backup`, "rm -rf DIR NEWDIR; CALL | grep '1 key'")

	c.await("streamd cluster status")
	c.each(`split --shards`, "echo y | CALL")
	c.each(`cluster rebalance`, "CALL")
	c.each(`cluster drain`, "CALL")
}

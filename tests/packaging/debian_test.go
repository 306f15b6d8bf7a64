//go:build linux

package packaging

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
	"github.com/streamd/streamd/tests/suite"
)

// todaysDist builds the files of a release from this checkout, and returns their folder.
var todaysDist = sync.OnceValues(func() (string, error) { return makeDist("../..", "deb", "tar") })

// distOf returns the same function for an earlier release.
func distOf(r suite.Release) func() (string, error) {
	return func() (string, error) {
		dir, err := scratch()
		if err != nil {
			return "", err
		}
		clone := filepath.Join(dir, "clone-"+r.Version)
		const script = `git clone -q --shared --no-checkout ../.. "$0" && git -C "$0" checkout -q "$1"`
		if out, err := exec.Command("sh", "-c", script, clone, r.Commit).CombinedOutput(); err != nil {
			return "", fmt.Errorf("check out release %s: %w\n%s", r.Version, err, out)
		}
		return makeDist(clone, "deb")
	}
}

func makeDist(checkout string, formats ...string) (string, error) {
	if out, err := exec.Command(checkout+"/packaging/dist", append(formats, runtime.GOARCH)...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("packaging/dist: %w\n%s", err, out)
	}
	return checkout + "/bin/dist", nil
}

func debOf(t *testing.T, dist func() (string, error)) string {
	t.Helper()
	files, err := filepath.Glob(built(t, dist) + "/*.deb")
	if err != nil || len(files) != 1 {
		t.Fatalf("%q, %v", files, err)
	}
	return files[0]
}

// startDebian boots a box that has today's files of a release in /src/bin/dist.
func startDebian(t *testing.T) *box.Box {
	t.Helper()
	b := startBox(t)
	built(t, todaysDist)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(b.Try(t, "journalctl -n 40 -u 'streamd*'"))
		}
	})
	return b
}

// Scripts for a box of startDebian.
const (
	installDeb = "dpkg -i /src/bin/dist/*.deb"
	// unitState prints, for example, "running enabled". A unit that is retried is not "stopped".
	unitState = `for name in SubState UnitFileState; do systemctl show -P $name streamd; done |
		sed -E 's/^(dead|failed)$/stopped/' | xargs`
)

var localServer = box.Target{Addresses: []string{"127.0.0.1:6379"}}

func must(t *testing.T, name string, words ...string) string {
	t.Helper()
	out, err := exec.Command(name, words...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(words, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// documentsAreThere checks that the package has each document that its man pages, configuration and
// alarms name. It does not look on this machine, because Debian's container images leave documents
// out.
func documentsAreThere(t *testing.T, file string) {
	t.Helper()
	files := must(t, "dpkg-deb", "--contents", file)
	text := must(t, "sh", "-c", "dpkg-deb --extract \"$1\" \"$2\" && cd \"$2\" && zcat usr/share/man/man?/* "+
		"&& cat usr/share/streamd/streamd.conf usr/share/streamd/monitoring/*.yml", "sh", file, t.TempDir())
	names := regexp.MustCompile(`[\w/-]*\bdocs?/[\w/-]+\.md`).FindAllString(text, -1)
	for _, name := range names {
		if !strings.Contains(files, " ."+name+"\n") {
			t.Errorf("%s is not in the package", name)
		}
	}
	if len(names) < 5 {
		t.Errorf("the package names only %q", names)
	}
}

// TestDebianPackage follows the manual, and then reboots, kills, reinstalls and purges.
func TestDebianPackage(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	documentsAreThere(t, debOf(t, todaysDist))
	mentions(t, b, "cd /src/bin/dist\n"+firstBlock(t, "install.md", "Packages"), "PONG")
	prints(t, b, unitState, "running enabled")
	prints(t, b, `stat -c %a /etc/streamd{,/streamd.conf} /var/lib/streamd /usr/bin/streamd \
		/usr/share/{man/man1/streamd.1.gz,bash-completion/completions/streamd,streamd/monitoring/alerts.yml} | xargs`,
		"750 640 700 755 644 644 644")
	// Go records no commit in a further work tree, whose .git is a file.
	b.Run(t, `[ -f /src/.git ] || streamd --version | grep -E '^streamd [0-9.]+ \(commit [0-9a-f]{8}\+?, go'`)

	w := b.StartWriter(t, localServer)
	prints(t, b, "redis-cli config set maxclients 77; redis-cli config rewrite", "OK\nOK")
	b.Reboot(t)
	w.Await(t)
	for _, script := range []string{
		"systemctl kill --kill-who=main -s KILL streamd",
		installDeb,
		"dpkg --remove streamd; test ! -e /usr/bin/streamd; redis-cli ping && exit 1; " + installDeb,
	} {
		b.Run(t, script)
		w.Await(t)
		prints(t, b, "redis-cli config get maxclients", "maxclients\n77")
	}
	mentions(t, b, "dpkg --purge streamd; test ! -e /etc/streamd", "still in /var/lib/streamd")
	b.Run(t, installDeb)

	b.Run(t, "echo http-port 9121 >>/etc/streamd/streamd.conf; systemctl restart streamd")
	b.Run(t, firstBlock(t, "monitoring.md", "Alerts"))
	awaitSeries(t, b, "streamd_ready == 1")
	w.Check(t)

	b.Run(t, "systemctl disable --now streamd; "+installDeb)
	prints(t, b, unitState, "stopped disabled")
	b.Run(t, "dpkg --purge streamd; systemctl mask streamd; "+installDeb)
	prints(t, b, unitState, "stopped masked")
}

// TestDebianConfigurationFile: the service may replace its file with a link, which must not make it
// the owner of another file.
func TestDebianConfigurationFile(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	b.Run(t, installDeb+"; redis-cli -e xadd s '*' a 1")
	b.Run(t, "install -m 644 /etc/streamd/streamd.conf /etc/linked; ln -sf /etc/linked /etc/streamd/streamd.conf")
	b.Run(t, installDeb)
	prints(t, b, "stat -c %U /etc/linked; redis-cli xlen s", "root\n1")

	out := b.Run(t, "rm /etc/streamd/streamd.conf; "+installDeb)
	advice := regexp.MustCompile(`(?m)^  install .*`).FindString(out)
	if advice == "" {
		t.Fatalf("no command brings the file back:\n%s", out)
	}
	prints(t, b, advice+"; systemctl restart streamd; redis-cli -e config rewrite; redis-cli xlen s", "OK\n1")

	b.Run(t, "dpkg --purge streamd; mkdir -p /etc/streamd; ln -s /mnt/later /etc/streamd/streamd.conf; "+installDeb)
	prints(t, b, "readlink /etc/streamd/streamd.conf", "/mnt/later")
}

// TestDebianChecklist follows the production checklist under the real unit, and then recovers.
func TestDebianChecklist(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	b.Run(t, installDeb+"\n"+firstBlock(t, "production.md", "Configure"))
	_, conf, _ := strings.Cut(todaysFile(t, "docs/production.md"), "```conf\n")
	conf, _, _ = strings.Cut(conf, "```")
	b.Run(t, `echo "$1" >>/etc/streamd/streamd.conf; systemctl restart streamd`, conf+"stream-disk-reserve 1mb")
	const login = "export REDISCLI_AUTH=operators-password; "
	prints(t, b, login+"redis-cli config get appendfsync", "appendfsync\nalways")
	b.Run(t, login+"redis-cli -e xadd drill '*' a 1")
	b.Until(t, "streamd backup verify /backup/orders --max-age 10m")

	moment := b.Run(t, "date +%s%3N")
	b.Run(t, login+"redis-cli -e del drill")
	_, page, _ := strings.Cut(todaysFile(t, "docs/restore.md"), "## Point-in-time recovery")
	page, _, _ = strings.Cut(strings.ReplaceAll(page, "14:02", moment), "\n#")
	b.Run(t, strings.Join(regexp.MustCompile(`(?m)^    .*`).FindAllString(page, -1), "\n"))
	b.Reboot(t)
	b.Until(t, login+"redis-cli info backup | grep backup_state:ok")
	prints(t, b, login+"redis-cli xlen drill; redis-cli config get appendfsync", "1\nappendfsync\nalways")
	mentions(t, b, "streamd restore /backup/orders /tmp/again", "1 entry")
}

func TestDebianUpgrade(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	b.CopyFile(t, "/old.deb", debOf(t, distOf(lastRelease)))
	b.CopyFile(t, "/0.5.0.deb", debOf(t, distOf(release050)))

	// The package of 0.5.0 waits for the port of a Redis. The upgrade ends that.
	b.Run(t, "systemctl start redis-server; dpkg -i /0.5.0.deb")
	mentions(t, b, installDeb, "stopped and disabled")
	prints(t, b, unitState, "stopped disabled")

	b.Run(t, "dpkg --purge streamd; systemctl stop redis-server; dpkg -i /old.deb")
	w := b.StartWriter(t, localServer)
	b.Run(t, "redis-cli config set maxclients 77; redis-cli config rewrite")
	b.Run(t, "redis-cli xgroup create $1 g 0; redis-cli xreadgroup group g c count 2 streams $1 '>'", w.Stream)
	b.Run(t, installDeb)
	b.Run(t, "cmp /proc/$(systemctl show -P MainPID streamd)/exe /usr/bin/streamd; systemctl reload streamd")
	prints(t, b, "redis-cli config get maxclients", "maxclients\n77")
	prints(t, b, "redis-cli xpending "+w.Stream+" g | sed -n 1p", "2")

	// A server that was in use keeps trying after another failure.
	mentions(t, b, "echo maxclientz 1 >>/etc/streamd/streamd.conf; "+installDeb, "does not start", "maxclientz")
	b.Run(t, "sed -i /maxclientz/d /etc/streamd/streamd.conf")
	w.Await(t)
	b.Reboot(t)
	w.Check(t)
}

// TestDebianBesideRedis: streamd never takes the port of a Redis, whose client would lose writes.
func TestDebianBesideRedis(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	b.Run(t, "systemctl enable --now redis-server")
	w := b.StartWriter(t, localServer)
	const start = "systemctl start streamd && systemctl enable streamd"
	mentions(t, b, installDeb, "address already in use", "stopped and disabled", start)
	for _, script := range []string{
		"systemctl restart redis-server",
		installDeb,
		"dpkg --remove streamd; " + installDeb,
		"! { " + start + "; }",
	} {
		b.Run(t, script)
		w.Await(t)
		b.Until(t, `[ -z "$(systemctl list-jobs --no-legend streamd.service)" ]`)
		prints(t, b, unitState, "stopped disabled")
	}
	// An upgrade also disables a unit that has stopped itself.
	b.Run(t, "systemctl enable streamd; ! systemctl start streamd")
	mentions(t, b, installDeb, "stopped and disabled")
	b.Reboot(t)
	prints(t, b, unitState, "stopped disabled")

	// Debian's redis.conf names a log file and a folder of the user redis.
	b.Run(t, "sed 's/^port .*/port 6380/' /etc/redis/redis.conf >/etc/streamd/streamd.conf; ! systemctl start streamd")
	mentions(t, b, "journalctl --sync; journalctl -t streamd", "goes to the journal", "Set `dir /var/lib/streamd`")
	b.Run(t, "systemctl stop streamd; sed -i 's,^dir .*,dir /var/lib/streamd,' /etc/streamd/streamd.conf; "+start)
	b.Run(t, installDeb)
	prints(t, b, "streamd ping --addr 127.0.0.1:6380", "PONG")
	prints(t, b, unitState, "running enabled")
	w.Check(t)
}

//go:build linux

package packaging

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
)

// TestSystemdByHand installs the archive, moves the data and reloads, as the manual says.
func TestSystemdByHand(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	b.Run(t, "cd; cp /src/bin/dist/*.tar.gz .\n"+firstBlock(t, "install.md", "By hand"))
	prints(t, b, "systemd-analyze verify streamd.service ~/streamd-*/streamd-work@.service", "")
	w := b.StartWriter(t, localServer)

	b.Run(t, `systemctl stop streamd; mv /var/lib/streamd /srv
		echo dir /srv/streamd >>/etc/streamd/streamd.conf; ! systemctl start streamd`)
	mentions(t, b, "journalctl --sync; journalctl -t streamd", "ReadWritePaths=/srv/streamd")
	b.WriteFile(t, "/etc/systemd/system/streamd.service.d/override.conf", "[Service]\nReadWritePaths=/srv/streamd\n")
	b.Run(t, "systemctl stop streamd; systemctl daemon-reload; systemctl start streamd")

	b.Run(t, "rm -f /bin/kill; echo maxclients 77 >>/etc/streamd/streamd.conf; systemctl reload streamd")
	prints(t, b, "redis-cli config get maxclients", "maxclients\n77")
	b.Run(t, `printf 'maxclients 88\nmaxmemroy 1gb\n' >>/etc/streamd/streamd.conf; ! systemctl reload streamd`)
	mentions(t, b, "journalctl --sync; journalctl -t streamd", "keeps its old settings", "maxmemroy")
	prints(t, b, "redis-cli config get maxclients", "maxclients\n77")
	b.Run(t, "sed -i /maxmemroy/d /etc/streamd/streamd.conf; systemctl reload streamd")
	prints(t, b, "redis-cli config get maxclients", "maxclients\n88")
	b.Reboot(t)
	w.Check(t)
}

// TestSystemdPassword changes the password of restored users: first by requirepass alone, then as
// the manual says.
func TestSystemdPassword(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ flag, settings, save string }{
		"single":  {save: "redis-cli acl save"},
		"cluster": {flag: "--cluster", settings: "cluster-enabled yes\ncluster-insecure-peers yes"},
	} {
		t.Run(name, func(t *testing.T) {
			b := startDebian(t)
			b.WriteFile(t, box.Profile, "conf=/etc/streamd/streamd.conf")
			b.Run(t, installDeb+`
				echo requirepass old >>$conf; systemctl reload streamd
				REDISCLI_AUTH=old streamd backup /srv/backup --backup-users yes
				systemctl stop streamd; rm -r /var/lib/streamd
				streamd restore /srv/backup /var/lib/streamd --with-users $1
				chown -R streamd: /var/lib/streamd
				printf 'requirepass ignored\n%s\n' "$2" >>$conf; systemctl start streamd`, c.flag, c.settings)
			w := b.StartWriter(t, box.Target{Addresses: localServer.Addresses, Password: "old"})
			mentions(t, b, "! streamd status $conf", "Saved users override requirepass")
			mentions(t, b, "! REDISCLI_AUTH=old streamd status --check", "requirepass has no effect")

			b.Run(t, "export REDISCLI_AUTH=old; redis-cli -e acl setuser default '>new'; "+c.save)
			w.SetTarget(box.Target{Addresses: localServer.Addresses, Password: "new"})
			b.Run(t, `export REDISCLI_AUTH=new; redis-cli -e acl setuser default resetpass '>new'
				echo requirepass new >>$conf; systemctl reload streamd; `+c.save)
			for _, script := range []string{"true", "systemctl restart streamd"} {
				b.Run(t, script)
				// The server compares itself with its files only once a second.
				b.Until(t, `status=$(streamd status $conf) && ! grep requirepass <<<"$status"`)
				mentions(t, b, "redis-cli auth old", "WRONGPASS")
			}
			w.Check(t)
		})
	}
}

// billing is a worker's program. It does not finish while the file hold exists.
const billing = `#!/bin/sh
echo "billing as $(id -u)" >&2
while [ -e /opt/shop/hold ]; do sleep 0.1; done
`

// TestWorkerUnitSurvivesOOM: by default, systemd stops a unit if the kernel kills any of its processes.
func TestWorkerUnitSurvivesOOM(t *testing.T) {
	if !strings.Contains(todaysFile(t, "packaging/streamd-work@.service"), "\nOOMPolicy=continue\n") {
		t.Error("one program that runs out of memory stops the worker")
	}
}

func TestSystemdWorker(t *testing.T) {
	t.Parallel()
	b := startDebian(t)
	b.Run(t, installDeb+"; redis-cli acl setuser worker on '>workers-password' '~*' +@all; redis-cli config rewrite")
	env := strings.Replace(firstBlock(t, "workers.md", "As a service"), "10.0.0.2", "127.0.0.1", 1)
	b.WriteFile(t, "/etc/streamd/work/billing.env", env+"\n")
	b.WriteFile(t, "/opt/shop/bill.py", billing)
	b.Run(t, "chmod 600 /etc/streamd/work/*; chmod +x /opt/shop/*; systemctl enable --now streamd-work@billing")
	const (
		add      = "redis-cli -e xadd orders '*' cents 1"
		finished = `redis-cli --json xinfo groups orders | jq -e '.[0] | .pending == 0 and .lag == 0'`
	)

	// A stop lets the running job finish.
	b.Run(t, "touch /opt/shop/hold; "+add)
	b.Until(t, "journalctl -u streamd-work@billing | grep 'billing as 6[1-5]...$'") // a dynamic user
	b.Run(t, "systemctl stop --no-block streamd-work@billing")
	b.Until(t, "[ $(systemctl show -P SubState streamd-work@billing) = stop-sigterm ]")
	b.Run(t, "rm /opt/shop/hold; systemctl stop streamd-work@billing; "+finished)
	prints(t, b, "systemctl show -P Result streamd-work@billing", "success")

	b.Reboot(t)
	for _, script := range []string{
		"true",
		"systemctl kill --kill-who=main -s KILL streamd-work@billing",
		installDeb,
		"dpkg --remove streamd; systemctl is-active streamd-work@billing && exit 1; " + installDeb,
	} {
		b.Run(t, script+"; "+add)
		b.Until(t, finished)
	}
	b.Run(t, "dpkg --purge streamd")
	prints(t, b, "find /etc/systemd -name 'streamd*'", "")
}

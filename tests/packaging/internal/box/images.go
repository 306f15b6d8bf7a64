//go:build linux

package box

import "testing"

// PauseImage is an image whose program only waits, as Kubernetes needs one for each pod. podman has
// it after PrepareBuild.
const PauseImage = "localhost/pause:1"

// containersConf lets podman work without the controllers of cgroups, and forbids it to pull.
const containersConf = `[containers]
pids_limit = 0
default_ulimits = []
keyring = false
[engine]
cgroup_manager = "cgroupfs"
runtime = "runc"
pull_policy = "never"
[network]
network_backend = "netavark"
`

// systemdRun drops the flag --user. In a user namespace podman asks a user's systemd for its DNS
// server and the timers of health checks, and the box has only that of the system.
const systemdRun = `#!/bin/sh
for word; do
	shift
	[ "$word" = --user ] || set -- "$@" "$word"
done
exec /usr/bin/systemd-run "$@"
`

// baseImages makes PauseImage, and the image of Go that the Dockerfile $1 begins with.
const baseImages = `
cd /var/tmp/builder
chmod +x built /usr/local/bin/systemd-run
install -D /bin/busybox bin/busybox
for name in sh cp mkdir chown; do ln -sf busybox bin/$name; done
printf '#!/bin/sh\n[ $1 != build ] || cp /built /streamd\n' >bin/go
chmod +x bin/go
install -D -m 644 {/,}etc/ssl/certs/ca-certificates.crt
# A program that was built with cgo needs libraries. The Dockerfile copies /scratch into the image.
for library in $(ldd built 2>/dev/null | grep -o '/[^ ]*'); do install -D $library scratch$library; done
tar -c . | podman import -q - "docker.io/library/$(grep -om1 'golang:[^ ]*' "$1")"
cd /
rm -r /var/tmp/builder
podman image exists ` + PauseImage + ` ||
	tar -C /usr/bin -c catatonit | podman import -q -c 'ENTRYPOINT ["/catatonit","-P"]' - ` + PauseImage

// PrepareBuild makes a folder in the box in which podman can build our Dockerfile. The box pulls no
// image, so the compiler is a script that copies program, a file of the machine.
func (b *Box) PrepareBuild(t testing.TB, folder, dockerfile, program string) {
	t.Helper()
	b.WriteFile(t, "/etc/containers/containers.conf", containersConf)
	b.WriteFile(t, "/usr/local/bin/systemd-run", systemdRun)
	b.CopyFile(t, "/var/tmp/builder/built", program)
	b.WriteFile(t, folder+"/Dockerfile", dockerfile)
	b.Run(t, `touch "$1"/go.{mod,sum}`, folder)
	b.Run(t, baseImages, folder+"/Dockerfile")
}

// BuildImage builds an image in podman's store. See PrepareBuild.
func (b *Box) BuildImage(t testing.TB, name, dockerfile, program string) {
	t.Helper()
	const folder = "/var/tmp/image"
	b.PrepareBuild(t, folder, dockerfile, program)
	b.Run(t, `podman build -q --pull=never --layers=false --network=host --isolation=chroot --format=docker -t "$@"`,
		name, folder)
}

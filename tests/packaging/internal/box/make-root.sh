# Installs Debian 12 into the folder $1. It runs in mount and pid namespaces of its own. This is the
# only step that uses the network. A change of this file makes the next run install it again.
root=$1
debootstrap --variant=minbase bookworm "$root"
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # packages start no services
chmod +x "$root/usr/sbin/policy-rc.d"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/quick"
cp /etc/hosts "$root/etc/hosts"
mount -t proc proc "$root/proc"
mount -o bind,ro "$root/proc/sys" "$root/proc/sys"
DEBIAN_FRONTEND=noninteractive chroot "$root" apt-get install -y -q --no-install-recommends \
	systemd systemd-sysv dbus iproute2 iptables nftables conntrack \
	containerd runc containernetworking-plugins podman netavark aardvark-dns catatonit \
	busybox-static ca-certificates openssl curl jq sudo redis-tools redis-server prometheus
chroot "$root" systemctl disable containerd redis-server prometheus podman.socket podman.service \
	podman-auto-update.timer podman-auto-update.service podman-restart.service
chroot "$root" systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer e2scrub_all.timer \
	e2scrub_reap.service console-getty.service systemd-sysctl.service systemd-binfmt.service
chroot "$root" apt-get clean
rm "$root/usr/sbin/policy-rc.d" "$root"/var/lib/apt/lists/*_*
for file in apt/sources.list hosts resolv.conf; do
	: >"$root/etc/$file"
done

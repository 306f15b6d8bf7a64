// Package box boots Debian with the real systemd, podman, containerd and Prometheus for a test.
//
// A box has its own user, mount, network, pid, ipc, uts and cgroup namespaces. Its root is a user
// without permissions outside, so the kernel refuses it every setting of the machine. Its network
// has no link to the outside. Memory limits have no effect in it.
//
// The first run installs Debian into the user's cache folder, which takes 1 GB. Each box lays an
// overlay over that folder, so boxes can run side by side.
//
// To look into a box, set KEEP_BOX to a new folder that all users can reach, and run one test. The
// box then outlives the test, and the next run uses it again. `FOLDER/enter COMMAND` runs a command
// in it, and `FOLDER/enter poweroff` ends it.
package box

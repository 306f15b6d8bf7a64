package aof

import (
	"os"
	"path/filepath"
	"syscall"
)

// GiveAway changes the owner of a file that root has just created to the owner of its directory, if
// possible. Otherwise, once root had started the server by hand, the server could no longer run as
// a service of another user.
func GiveAway(f *os.File) {
	if uid, gid, ok := ownerBeside(f.Name()); ok {
		_ = f.Chown(uid, gid) // fails on a file system without owners, and in some containers
	}
}

// ownerBeside returns the owner of the directory that contains path. ok is false if this process
// runs as that owner, or may not change the owner of files.
func ownerBeside(path string) (uid, gid int, ok bool) {
	if os.Geteuid() != 0 {
		return 0, 0, false
	}
	info, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return 0, 0, false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Uid == 0 {
		return 0, 0, false
	}
	return int(stat.Uid), int(stat.Gid), true
}

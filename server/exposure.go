package server

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/streamd/streamd/server/settings"
)

const (
	othersRead  fs.FileMode = 0o004
	othersWrite fs.FileMode = 0o002
	othersEnter fs.FileMode = 0o001
)

// warnOfExposure logs a warning if other users of this machine can access the data directory or the
// unix socket. The server makes the files that it creates private to its user. But it does not
// change existing directories, or modes that the operator chose. A container's volume, for example,
// is often open to all users.
func warnOfExposure(st *settings.Settings, needsPassword bool, logger *slog.Logger) {
	if what := dataExposure(st.Dir()); what != "" {
		logger.Warn("the data is not safe from other users of this machine: "+what, "dir", st.Dir(),
			"advice", "chmod -R go= DIR, unless other users cannot reach the directory")
	}
	if info, err := os.Stat(st.UnixSocket()); err == nil && info.Mode()&othersWrite != 0 && !needsPassword {
		logger.Warn("every user of this machine can connect to the unix socket, and there is no password",
			"unixsocket", st.UnixSocket(), "advice", "set unixsocketperm 770, or requirepass")
	}
}

// dataExposure describes what other users can do to a data directory, or returns "" if they can do
// nothing. It ignores members of the directory's group, because they were given access on purpose.
func dataExposure(dir string) string {
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&othersEnter == 0 {
		return ""
	}
	if info.Mode()&othersWrite != 0 && info.Mode()&fs.ModeSticky == 0 {
		return "they can remove and replace files"
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return ""
	}
	for _, entry := range entries {
		file, err := entry.Info()
		if err == nil && file.Mode().IsRegular() && file.Mode()&othersRead != 0 && isData(entry.Name()) {
			return "they can read " + entry.Name()
		}
	}
	return ""
}

// isData reports whether a file is a snapshot or a segment of the log.
func isData(name string) bool {
	number, isSegment := strings.CutSuffix(name, ".log")
	return filepath.Ext(name) == ".snap" || isSegment && strings.Trim(number, "0123456789") == ""
}

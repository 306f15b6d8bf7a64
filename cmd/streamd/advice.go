package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/check"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/importer"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/stream"
)

// Exit codes other than 0. A service manager should restart the server, except after exitRemoved: a
// node that was removed from its cluster would exit in the same way every time.
// packaging/streamd.service relies on the value of exitRemoved.
const (
	exitFailure  = 1
	exitUsage    = 2 // an error was found before anything was started
	exitRemoved  = 3
	exitUnready  = 4 // ping and status: the server answers, but is not ready
	exitDiffers  = 5 // apply --dry-run
	exitFindings = 6 // status --check
)

func exitCode(err error) int {
	switch {
	case errors.As(err, new(cli.UsageError)), errors.As(err, new(*server.ConfigError)):
		return exitUsage
	case errors.As(err, new(*cluster.RemovedError)):
		return exitRemoved
	case errors.As(err, new(unreadyError)), errors.As(err, new(importer.DiffersError)):
		return exitUnready
	case errors.As(err, new(differsError)):
		return exitDiffers
	case errors.As(err, new(findingsError)):
		return exitFindings
	}
	return exitFailure
}

// advice returns what to do about the most frequent startup errors, or "" for other errors. It
// never advises deleting anything, because the error may concern the only copy of the data.
func advice(err error) string {
	var single *server.SingleServerError
	var damage *aof.DamageError
	var advised advisedError
	switch {
	case errors.As(err, &advised):
		return advised.advice
	case errors.As(err, &single) && single.Joins && hasRestoredUsers(single.Dir):
		dir := strings.TrimRight(single.Dir, "/")
		return fmt.Sprintf("It was restored without --cluster. To make it the first node of a new cluster, with its users, "+
			"run `mv %[1]s %[2]s` and `streamd restore %[2]s %[1]s --cluster`, and start it again. "+
			"To join a cluster that has the data already, run only the first command.",
			cli.Quote(dir), cli.Quote(dir+".single"))
	case errors.As(err, &single) && single.Joins:
		dir := strings.TrimRight(single.Dir, "/")
		return fmt.Sprintf("A joining node cannot bring data. Run `mv %[1]s %[2]s`, and start it again. "+
			"Then `streamd restore %[2]s --match '*' --to HOST:PORT` copies the keys into the cluster. "+
			"If there is no cluster yet, `streamd restore %[2]s %[1]s --cluster` makes this its first node.",
			cli.Quote(dir), cli.Quote(dir+".old"))
	case errors.As(err, &single):
		to := strings.TrimRight(single.Dir, "/") + "-cluster"
		return fmt.Sprintf("To make that server the first node of a cluster, in place, stop it and add --cluster-adopt yes. "+
			"To begin with a copy instead, run `streamd restore --cluster %s %s`, and start the node with --dir %s. "+
			"Then %s stays as it is; without --cluster it is served as before.",
			cli.Quote(single.Dir), cli.Quote(to), cli.Quote(to), single.Dir)
	case errors.Is(err, machine.ErrNewer), errors.Is(err, aof.ErrVersion), errors.Is(err, stream.ErrNewer):
		return "Nothing is damaged: use the streamd that wrote it, or a later one."
	case errors.As(err, new(backupError)):
		return ""
	case restore.LostBundle(err) != nil:
		return "`streamd check DIR --repair --from BACKUP` replaces the bundle. Without a backup, " +
			"`streamd check DIR` shows what a repair would drop."
	case errors.Is(err, check.ErrNodeDamage), errors.As(err, new(*aof.DamageError)) && errors.As(err, new(*server.NodeError)):
		return "`streamd check DIR` examines the whole directory and changes nothing. " +
			"If `streamd cluster status` at another node shows a leader for every shard, the others have the data: " +
			"remove this node there with `streamd cluster remove`, and let it join again with a new --dir. If not, " +
			"this may be the only copy, so keep it. `streamd cluster salvage DIR` shows what is still readable."
	case errors.As(err, &damage) && damage.Backup != "":
		return "If " + damage.Backup + " is a backup, `streamd restore DIR/" + damage.Backup + " NEW-DIR` makes a data directory of it. " +
			"If not, `streamd check DIR` shows what a repair would keep, and `streamd check DIR --repair` does it."
	case errors.As(err, new(*aof.DamageError)):
		return "`streamd check DIR` shows what a repair would drop. " +
			"`streamd check DIR --repair` repairs the directory, and keeps a copy of the dropped data."
	case errors.Is(err, syscall.EADDRINUSE):
		return "Another process listens there (`" + showListeners + "` shows which). Stop it, " +
			"or give this server another --port or address."
	case errors.As(err, new(connect.OtherServerError)):
		return "`" + showListeners + "` shows what listens there. Give the address of a streamd, or stop the other server and start one."
	case connect.ShardsElsewhere.In(err):
		return "Give the address of any node that `streamd cluster nodes` lists: this command then asks each leader."
	case connect.Code(err) == "CLUSTERDOWN":
		return "`streamd cluster status` says why."
	case errors.Is(err, syscall.ECONNREFUSED):
		return "Start a server there, for example with `streamd`, or give the address of a running one."
	case errors.Is(err, exec.ErrNotFound):
		return "Install it, or name another program."
	}
	return ""
}

func hasRestoredUsers(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, settings.RestoredUsers))
	return err == nil
}

// advisedError is an error that includes its own advice.
type advisedError struct {
	error
	advice string
}

func (e advisedError) Unwrap() error { return e.error }

// explainOwner adds advice about ownership to err, if a file in the data directory could not be
// opened because another user owns it.
func explainOwner(err error, dir string) error {
	var at *fs.PathError
	if !errors.Is(err, fs.ErrPermission) || !errors.As(err, &at) || os.Geteuid() == 0 {
		return err
	}
	if rel, outside := filepath.Rel(dir, at.Path); outside != nil || strings.HasPrefix(rel, "..") {
		return err
	}
	path := at.Path
	info, missing := os.Lstat(path)
	for missing != nil && path != dir { // the directory above may be unreadable
		path = filepath.Dir(path)
		info, missing = os.Lstat(path)
	}
	if missing != nil {
		return err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || int(stat.Uid) == os.Geteuid() {
		return err
	}
	me := userName(os.Geteuid())
	return advisedError{err, fmt.Sprintf("%s belongs to %s, and this server runs as %s: as root, run `chown -R %s: %s`",
		path, userName(int(stat.Uid)), me, me, cli.Quote(dir))}
}

func userName(id int) string {
	text := strconv.Itoa(id)
	if u, err := user.LookupId(text); err == nil {
		return u.Username
	}
	return text
}

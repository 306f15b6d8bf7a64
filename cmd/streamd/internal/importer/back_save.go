package importer

import (
	"errors"
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/migrate/upload"
)

// savePoll is the time between two checks of a running save.
const savePoll = 10 * time.Millisecond

var errSaveFailed = errors.New("BGSAVE failed: see the log of Redis")

// save makes each primary without AOF write a snapshot. Otherwise a crash would bring it back
// writable, with the keys from before the copy. It runs before the commit, because a repeated run
// trusts a committed copy.
func (b *Back) save() error {
	for _, n := range b.to.Nodes {
		err := b.saveNode(n)
		switch {
		case err == nil:
		case !refused(err) && !errors.Is(err, errSaveFailed):
			return err
		case b.tolerance.Accept, upload.Denied(err), refused(err) && !b.redis.fenced: // managed services refuse BGSAVE
			b.note(fmt.Sprintf("warning: %s has not saved the copy, so a crash loses it: send BGSAVE there (%v)", n.Addr, err))
		default:
			return fmt.Errorf("%w; a crash would lose the copy: remove the cause, or add --accept-skipped", err)
		}
	}
	return nil
}

func (b *Back) saveNode(n *connect.Conn) error {
	info, err := askInfo(n, "persistence")
	if err != nil || info["aof_enabled"] == "1" {
		return err
	}
	const attempts = 3 // the server may begin a save of its own just before
	for range attempts {
		if _, err := b.awaitSave(n); err != nil { // a running save lacks the last writes
			return err
		}
		if _, err = n.Ask("BGSAVE"); !refused(err) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("BGSAVE: %w", err)
	}
	if ok, err := b.awaitSave(n); ok || err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", n.Addr, errSaveFailed)
}

// awaitSave prolongs the pause of writes until n is not writing a snapshot. ok reports whether its
// last save succeeded.
func (b *Back) awaitSave(n *connect.Conn) (ok bool, err error) {
	for ; ; time.Sleep(savePoll) {
		if err := b.source.poll(); err != nil {
			return false, err
		}
		info, err := askInfo(n, "persistence")
		if err != nil || info["rdb_bgsave_in_progress"] != "1" && info["aof_rewrite_in_progress"] != "1" {
			return info["rdb_last_bgsave_status"] == "ok", err
		}
	}
}

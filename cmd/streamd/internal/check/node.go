package check

import (
	"errors"
	"fmt"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
)

// ErrNodeDamage reports damage in the directory of a node. Its advice differs from that for a
// single server.
var ErrNodeDamage = errors.New("the node's directory is damaged")

// checkNode checks the directory of a cluster node.
func checkNode(w *cli.Printer, dir string, flags Options) error {
	if flags.Repair {
		mended, err := store.MendLog(aof.OS(), dir)
		if err != nil {
			return cli.Usage(err)
		}
		printEach(w, "mended", mended.Mends)
		if len(mended.Mends) > 0 {
			printAside(w, store.LogDir(dir), &mended)
		}
	}
	r, err := store.CheckNode(aof.OS(), dir)
	if err != nil {
		return cli.Usage(err)
	}
	if r.NodeID != "" {
		w.Linef("node %s of cluster %s", r.NodeID, r.ClusterID)
	}
	for _, g := range r.Groups {
		what := fmt.Sprintf("group %d, a shard", g.Group)
		if g.Group == 0 {
			what = "group 0, the members"
		} else if index := storage.AwaitedSnapshot(dir, g.Group); index > 0 {
			what += fmt.Sprintf(" that awaits a snapshot from its leader (index %d), and has given up its old bundles", index)
		} else if gone, _ := store.Released(aof.OS(), dir, g.Group); gone {
			what += " that has moved away"
		}
		what += fmt.Sprintf(": term %d", g.Term)
		if g.Vote != "" {
			what += fmt.Sprintf(", voted for %q in term %d", g.Vote, g.VoteTerm)
		}
		if g.Snapshot != "" {
			what += fmt.Sprintf("; snapshot %s, index %d, term %d, state of %d bytes",
				g.Snapshot, g.SnapshotIndex, g.SnapshotTerm, g.SnapshotBytes)
		}
		if g.Last > 0 {
			what += fmt.Sprintf("; log entries %d to %d", g.First, g.Last)
		}
		w.Linef("%s", what)
	}
	printLog(w, dir, &r.Log, "records of all groups")
	files, err := checkBundles(dir, nodeBundles(dir, &r), flags)
	if err != nil {
		return cli.Usage(err)
	}
	lost := files.print(w)
	printEach(w, "damage", r.Damage)
	switch {
	case len(r.Damage) == 0 && lost:
		files.advise(w, "Or start the node: when it detects a bad bundle, it fetches a copy from another node")
		return errBundleDamage
	case len(r.Damage) == 0:
	case flags.Repair:
		return cli.Usagef("cannot repair this node's directory: the repair would drop data that other nodes rely on")
	case r.Log.Unrepairable == "" && len(r.Log.Mends) > 0:
		printEach(w, "a repair mends", r.Log.Mends)
		w.Linef("next: `streamd check --repair %s` repairs the log without losing data", cli.Quote(dir))
		fallthrough
	default:
		return ErrNodeDamage
	}
	w.Linef("no damage")
	return nil
}

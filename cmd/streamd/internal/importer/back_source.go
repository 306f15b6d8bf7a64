package importer

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/admin"
)

// writePauseTimeout is how long a streamd keeps writes paused if this program hangs or is cut off.
const writePauseTimeout = 30 * time.Second

// handback is the client of HANDBACK. It has its own connection to each leader, because a server
// records changes and pauses writes only as long as that connection lasts.
type handback struct {
	*Place
	gone        []string       // for each shard, the Redis to which an earlier run has handed it; "": none
	changed     map[dbKey]bool // since the last take
	all         bool           // any key may have changed since the last take
	pausedSince time.Time      // zero: writes are not paused
}

func startHandback(from *Place) (*handback, error) {
	p, err := Open(from.Conn(from.Nodes[0].Addr))
	if err != nil {
		return nil, err
	}
	h := &handback{Place: p, changed: map[dbKey]bool{}}
	if err := h.start(); err != nil {
		p.Close()
		return nil, err
	}
	return h, nil
}

func (h *handback) start() error {
	for _, n := range h.Nodes {
		v, err := n.Ask("HANDBACK", "START")
		if connect.UnknownCommand.In(err) {
			return fmt.Errorf("%s lacks HANDBACK: the SOURCE of --back must be streamd 0.4.0 or later, "+
				"and --to names the Redis", n.Addr)
		}
		if err != nil {
			return err
		}
		for _, to := range v.Elems {
			h.gone = append(h.gone, string(to.Text))
		}
	}
	if len(h.gone) != max(h.Shards, 1) {
		return errors.New("the cluster is changing its leaders: run the same command again")
	}
	return nil
}

// takenOver returns what earlier runs have committed on all shards. After an interrupted commit the
// shards differ, and the one with the fewest keys counts.
func (h *handback) takenOver() (least takeover, err error) {
	if slices.Contains(h.gone, "") {
		return least, nil
	}
	for i, text := range h.gone {
		t, err := parseTakeover(text)
		if err != nil {
			return t, err
		}
		if i == 0 || !slices.ContainsFunc(t.parts, func(s Selection) bool { return !least.includes(s) }) {
			least = t
		}
	}
	return least, nil
}

// poll collects the changes. If pausedSince is set, it also begins or prolongs the pause of writes.
func (h *handback) poll() error {
	for _, n := range h.Nodes {
		if !h.pausedSince.IsZero() {
			if _, err := n.Ask("HANDBACK", "HOLD", strconv.FormatInt(writePauseTimeout.Milliseconds(), 10)); err != nil {
				return err
			}
		}
		v, err := n.Do("HANDBACK", "CHANGES")
		if err != nil {
			return err
		}
		h.all = h.all || v.IsNull()
		for i := 0; i+1 < len(v.Elems); i += 2 {
			db, _ := v.Elems[i].Int()
			h.changed[dbKey{int(db), string(v.Elems[i+1].Text)}] = true
		}
	}
	return nil
}

// take returns the keys of each database that have changed since the last call. If any key may have
// changed, it returns none, and all is true.
func (h *handback) take() (keys map[int][][]byte, all bool, err error) {
	if err := h.poll(); err != nil {
		return nil, false, err
	}
	all = h.all
	h.all = false
	if !all {
		keys = map[int][][]byte{}
		for k := range h.changed {
			keys[k.db] = append(keys[k.db], []byte(k.key))
		}
	}
	h.changed = map[dbKey]bool{}
	return keys, all, nil
}

// commit reports whether all leaders refuse writes now. If not, there are more changes to take.
func (h *handback) commit(to string) (bool, error) {
	if err := h.poll(); err != nil || h.all || len(h.changed) > 0 {
		return false, err
	}
	for _, n := range h.Nodes {
		v, err := n.Ask("HANDBACK", "COMMIT", to)
		if done, _ := v.Int(); err != nil || done == 0 {
			return false, err
		}
	}
	return true, nil
}

// undo makes all shards accept writes again, also those that have another leader now.
func (h *handback) undo() (err error) {
	h.Close() // a commit that has not begun cannot take effect after this
	for try := range maxAttempts {
		if try > 0 {
			time.Sleep(retryPause)
		}
		if err = h.release(); err == nil {
			return nil
		}
	}
	return err
}

func (h *handback) release() error {
	if err := h.Reopen(); err != nil {
		return err
	}
	for _, n := range h.Nodes {
		if _, err := n.Ask("REPLICAOF", "NO", "ONE"); err != nil && !errors.Is(err, admin.ErrNoSource) {
			return err
		}
	}
	h.gone = nil
	if err := h.start(); err != nil {
		return err
	}
	if slices.Max(h.gone) != "" {
		return errors.New("a shard still refuses writes")
	}
	return nil
}

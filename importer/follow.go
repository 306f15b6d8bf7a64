package importer

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Source is a server that another one is to follow.
type Source struct {
	Host, Port     string
	User, Password string // empty: what the follower has in its settings
	TLS            bool
}

// Following is what a server or a cluster tells of the server that it follows.
type Following struct {
	Addr          string `json:"address"`           // of the source; "" if it follows none
	Up            bool   `json:"up"`                // the snapshot is complete, and writes arrive
	Loading       bool   `json:"loading"`           // the snapshot is on its way
	Loaded        int64  `json:"loaded_bytes"`      // of the snapshot
	Total         int64  `json:"total_bytes"`       // size of the snapshot, 0 if nobody knows it
	Behind        int64  `json:"behind_bytes"`      // bytes that have come and are not yet stored
	BehindSeconds int64  `json:"behind_seconds"`    // how long the oldest of them has waited
	Left          int64  `json:"left_out"`          // how many keys and commands could not be taken
	Trouble       string `json:"trouble,omitempty"` // why there is no connection
	Remote        bool   `json:"remote,omitempty"`  // other nodes lead the shards, and only they know more than Addr

	id     string   // replication id of the source
	offset int64    // of the last byte that is stored
	shards []string // of a cluster: the shards whose leaders have told this
}

// FollowingIn reads the fields of INFO replication. clustered says that they are from a node of a
// cluster of streamd, whose fields about the source begin with import_.
func FollowingIn(info map[string]string, clustered bool) Following {
	prefix := ""
	if clustered {
		prefix = "import_"
	}
	text := func(field string) string { return info[prefix+field] }
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // 0 if it is missing
		return n
	}
	if text("master_host") == "" {
		return Following{}
	}
	f := Following{
		Addr:          net.JoinHostPort(text("master_host"), text("master_port")),
		Up:            text("master_link_status") == "up",
		Loading:       text("master_sync_in_progress") == "1",
		Loaded:        number(text("master_sync_read_bytes")),
		Total:         number(text("master_sync_total_bytes")),
		BehindSeconds: number(info["import_behind_seconds"]),
		Left:          number(info["import_skipped"]),
		Trouble:       text("master_link_trouble"),
		id:            text("master_replid"),
		offset:        number(text("slave_repl_offset")),
		shards:        strings.Fields(info["import_shards"]),
	}
	f.Behind = max(number(text("slave_read_repl_offset"))-f.offset, 0)
	f.Remote = clustered && len(f.shards) == 0
	return f
}

// Following asks a server whom it follows, and how far it is. Of a cluster it describes the shard
// that is furthest behind.
func (p *Place) Following() (Following, error) {
	f, err := p.following()
	if p.shards > 0 && (err != nil || f.Addr != "" && len(f.shards) < p.shards) && p.reopen() == nil {
		f, err = p.following() // other nodes may lead now
	}
	if err == nil && f.Addr != "" && len(f.shards) < p.shards {
		f.Up, f.Remote, f.offset = false, false, 0
		f.Trouble = fmt.Sprintf("%d of %d shards have a leader that follows", len(f.shards), p.shards)
	}
	return f, err
}

func (p *Place) following() (all Following, err error) {
	for _, n := range p.nodes {
		info, err := n.replication()
		if err != nil {
			return Following{}, err
		}
		all.add(FollowingIn(info, p.shards > 0))
	}
	return all, nil
}

// add takes in what one more leader has told.
func (f *Following) add(other Following) {
	switch {
	case len(f.shards) == 0 && other.Addr != "":
		*f = other
	case len(other.shards) > 0:
		shards, left := append(f.shards, other.shards...), f.Left+other.Left
		differ := f.Addr != other.Addr || f.Up && other.Up && f.id != other.id
		if f.Up && (!other.Up || other.offset < f.offset) {
			*f = other
		}
		slices.Sort(shards)
		if f.shards, f.Left = slices.Compact(shards), left; differ {
			f.Up, f.offset, f.Trouble = false, 0, "the shards follow different servers"
		}
	}
}

// Follow has an empty server or cluster copy a source, and from then on all that is written there,
// until somebody types REPLICAOF NO ONE. It changes nothing where that is under way already.
func Follow(to *Place, source Source) error {
	f, err := to.Following()
	if err != nil {
		return err
	}
	if f.Addr == "" {
		keys, err := to.Keys(Selection{})
		if err != nil {
			return err
		}
		if keys > 0 {
			return fmt.Errorf("%s has %d keys, which would be lost: FLUSHALL it first, or import without --follow", to.nodes[0].addr, keys)
		}
	} else if f.Addr != net.JoinHostPort(source.Host, source.Port) {
		return fmt.Errorf("%s follows %s already", to.nodes[0].addr, f.Addr)
	}
	if err := to.giveLogin(source); err != nil && f.Addr == "" { // else a node that is down must not hide the progress
		return err
	}
	for _, n := range to.nodes {
		if _, err := n.do("REPLICAOF", source.Host, source.Port); err != nil {
			return fmt.Errorf("%w; the same command tries again", err)
		}
	}
	return nil
}

// giveLogin tells a server how it logs in at the source. In a cluster any node may lead later, so
// all are told.
func (p *Place) giveLogin(source Source) (failed error) {
	set := []string{"CONFIG", "SET"}
	if source.Password != "" {
		set = append(set, "import-user", source.User, "import-pass", source.Password)
	}
	if source.TLS {
		set = append(set, "tls-replication", "yes")
	}
	if len(set) == 2 {
		return nil
	}
	addrs := p.all
	if len(addrs) == 0 {
		addrs = p.Addrs()
	}
	others := &Place{}
	defer others.Close()
	for _, addr := range addrs {
		n, err := others.connect(p.ctx, p.dial, addr)
		if err == nil {
			_, err = n.do(set...)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

package importer

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// Source describes the server to follow.
type Source struct {
	Host, Port     string
	User, Password string     // if empty, the follower uses its own settings
	TLS            *SourceTLS // nil: without TLS
	// IDs are the source's replication ids, now and before its last promotion.
	IDs []string
}

// SourceTLS says how a follower encrypts its connection. For empty fields it uses its own settings.
type SourceTLS struct {
	Authority, Cert, Key string // PEM text
	Name                 string // name that the source's certificate must have
	Insecure             bool
}

// settings returns the names and values for CONFIG SET.
func (s *SourceTLS) settings() []string {
	all := []string{"tls-replication", "yes"}
	for _, pair := range [][]string{
		{"import-cacert", s.Authority},
		{"import-cert", s.Cert},
		{"import-key", s.Key},
		{"import-sni", s.Name},
	} {
		if pair[1] != "" {
			all = append(all, pair...)
		}
	}
	if s.Insecure {
		all = append(all, "import-insecure", "yes")
	}
	return all
}

// ReplicationIDs returns the value for Source.IDs.
func (p *Place) ReplicationIDs() ([]string, error) {
	info, err := askInfo(p.Nodes[0], "replication")
	if info["role"] != "master" {
		return nil, err
	}
	return []string{info["master_replid"], info["master_replid2"]}, nil
}

// Following is the replication status of a server or cluster that follows a source.
type Following struct {
	Addr          string `json:"address"`           // address of the source; "" if there is none
	Up            bool   `json:"up"`                // the snapshot is complete, and writes arrive
	Loading       bool   `json:"loading"`           // the snapshot is being transferred
	Loaded        int64  `json:"loaded_bytes"`      // bytes of the snapshot loaded so far
	Total         int64  `json:"total_bytes"`       // size of the snapshot; 0 if unknown
	Behind        int64  `json:"behind_bytes"`      // bytes received but not yet stored
	BehindSeconds int64  `json:"behind_seconds"`    // age of the oldest byte not yet stored
	Left          int64  `json:"left_out"`          // number of keys and commands left out
	Trouble       string `json:"trouble,omitempty"` // why there is no connection
	Remote        bool   `json:"remote,omitempty"`  // this node leads no shard, so it knows only Addr

	id     string   // replication id of the source
	offset int64    // replication offset of the last stored byte
	shards []string // in a cluster: the shards whose leaders reported this status

	unusable int64    // see Skips.Unusable
	names    []string // names of some items that were left out
}

// Skips returns the items that the follower has left out.
func (f *Following) Skips() Skips { return Skips{Count: f.Left, Unusable: f.unusable, Names: f.names} }

// FollowingIn parses the fields of INFO replication. clustered means that they come from a node of
// a streamd cluster, where the fields about the source have the prefix import_.
func FollowingIn(info connect.Fields, clustered bool) Following {
	prefix := ""
	if clustered {
		prefix = "import_"
	}
	text := func(field string) string { return info[prefix+field] }
	if text("master_host") == "" {
		return Following{}
	}
	f := Following{
		Addr:          net.JoinHostPort(text("master_host"), text("master_port")),
		Up:            text("master_link_status") == "up",
		Loading:       text("master_sync_in_progress") == "1",
		Loaded:        info.Int(prefix + "master_sync_read_bytes"),
		Total:         info.Int(prefix + "master_sync_total_bytes"),
		BehindSeconds: info.Int("import_behind_seconds"),
		Left:          info.Int("import_skipped"),
		Trouble:       text("master_link_trouble"),
		id:            text("master_replid"),
		offset:        info.Int(prefix + "slave_repl_offset"),
		shards:        strings.Fields(info["import_shards"]),
	}
	f.unusable = info.Int("import_skipped_unusable")
	for i := range maxNamed {
		if name := info["import_skipped_item"+strconv.Itoa(i)]; name != "" {
			f.names = append(f.names, name)
		}
	}
	if f.Left > 0 && f.names == nil { // the follower has restarted since
		f.names = []string{"an item that the log of the target names"}
	}
	f.Behind = max(info.Int(prefix+"slave_read_repl_offset")-f.offset, 0)
	f.Remote = clustered && len(f.shards) == 0
	return f
}

// Following asks a server for its source and its replication progress. For a cluster it describes
// the shard that is furthest behind.
func (p *Place) Following() (Following, error) {
	f, err := p.following()
	if p.Shards > 0 && (err != nil || f.Addr != "" && len(f.shards) < p.Shards) && p.Reopen() == nil {
		f, err = p.following() // other nodes may lead now
	}
	if err == nil && f.Addr != "" && len(f.shards) < p.Shards {
		f.Up, f.Remote, f.offset = false, false, 0
		f.Trouble = fmt.Sprintf("only %d of %d shards have a leader that follows the source", len(f.shards), p.Shards)
	}
	return f, err
}

func (p *Place) following() (all Following, err error) {
	for _, n := range p.Nodes {
		info, err := askInfo(n, "replication")
		if err != nil {
			return Following{}, err
		}
		all.add(FollowingIn(info, p.Shards > 0))
	}
	return all, nil
}

// ErrStale is wrapped by the error of CheckLinked.
var ErrStale = errors.New("its keys may be out of date")

// CheckLinked returns an error if p is a replica whose link is down.
func (p *Place) CheckLinked() error {
	f, err := p.following()
	if err != nil || f.Addr == "" || f.Up {
		return err
	}
	return fmt.Errorf("%s has no link to its master %s, so %w: read from the master, or promote the replica",
		p.Nodes[0].Addr, f.Addr, ErrStale)
}

// add merges the status of another leader into f.
func (f *Following) add(other Following) {
	switch {
	case len(f.shards) == 0 && other.Addr != "":
		*f = other
	case len(other.shards) > 0:
		shards, left := append(f.shards, other.shards...), f.Left+other.Left
		unusable, names := f.unusable+other.unusable, slices.Concat(f.names, other.names)
		differ := f.Addr != other.Addr || f.Up && other.Up && f.id != other.id
		if f.Up && (!other.Up || other.offset < f.offset) {
			*f = other
		}
		f.unusable, f.names = unusable, names
		slices.Sort(shards)
		f.shards = slices.Compact(shards)
		f.Left = left
		if differ {
			f.Up, f.offset, f.Trouble = false, 0, "the shards follow different servers"
		}
	}
}

// Follow makes an empty server or cluster copy a source and then replicate all its writes, until
// somebody runs REPLICAOF NO ONE. It changes nothing on a server that already follows the source.
// After a failover of the source, it makes the server follow the promoted replica.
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
			if info, _ := askInfo(to.Nodes[0], "replication"); info["handed_back_to"] != "" {
				return fmt.Errorf("%s still has %d keys from before --back, "+
					"including the data that --back left out: to delete them, send REPLICAOF NO ONE and FLUSHALL to %s",
					to.Nodes[0].Addr, keys, strings.Join(to.Addrs(), ", "))
			}
			return fmt.Errorf("%s has %d keys, which would be lost: FLUSHALL it first, or import without --follow", to.Nodes[0].Addr, keys)
		}
	} else if f.Addr != net.JoinHostPort(source.Host, source.Port) && (f.id == "" || !slices.Contains(source.IDs, f.id)) {
		return fmt.Errorf("%s follows %s already", to.Nodes[0].Addr, f.Addr)
	}
	if err := to.giveLogin(source); err != nil && f.Addr == "" { // if following already, ignore nodes that are down
		return err
	}
	for _, n := range to.Nodes {
		if _, err := n.Do("REPLICAOF", source.Host, source.Port); err != nil {
			return fmt.Errorf("%w; run the same command to try again", err)
		}
	}
	return nil
}

// giveLogin configures the login that a server uses at the source. In a cluster it configures all
// nodes, because any node may become a leader.
func (p *Place) giveLogin(source Source) (failed error) {
	set := []string{"CONFIG", "SET"}
	if source.Password != "" {
		set = append(set, "import-user", source.User, "import-pass", source.Password)
	}
	if source.TLS != nil {
		set = append(set, source.TLS.settings()...)
	}
	if len(set) == 2 {
		return nil
	}
	for _, addr := range p.Members() {
		n := p.Conn(addr)
		_, err := n.Do(set...)
		n.Close()
		failed = errors.Join(failed, err)
	}
	return failed
}

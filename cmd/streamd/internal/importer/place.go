package importer

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// Place holds the connections to a source or target: a single server, or the primaries of a
// cluster.
type Place struct {
	connect.Pool

	clocks  bool           // all nodes have PEXPIRETIME
	whole   bool           // images are read with XIMPORT DUMP
	lacking map[int]string // cached results of lacks, by database

	server connect.Fields // cached section of INFO; see isStreamd

	bundles   bool // cached result of hasBundles
	askedDisk time.Time
}

// Open takes a connection over. If the server is part of a cluster, it connects to all primaries.
func Open(first *connect.Conn) (*Place, error) {
	pool, err := connect.OpenPool(first)
	if err != nil {
		return nil, err
	}
	p := &Place{Pool: pool, clocks: true}
	for _, n := range p.Nodes {
		// Redis has the command since 7.0. A cluster node that has the command may answer MOVED.
		_, err := n.Do("PEXPIRETIME", "")
		p.clocks = p.clocks && (err == nil || connect.Retryable(err))
	}
	return p, nil
}

// isStreamd reports whether p says that it is a streamd.
func (p *Place) isStreamd() bool {
	if p.server == nil {
		p.server, _ = p.Nodes[0].Info("server") // the next command finds a broken connection
	}
	return p.server["streamd_version"] != ""
}

// oneDatabase reports whether p has only database 0. This is true for every cluster except a
// streamd cluster with a single shard.
func (p *Place) oneDatabase() bool { return p.Sharded() && p.Shards != 1 }

// databases returns the databases that have keys.
func (p *Place) databases() ([]int, error) {
	if p.Shards > 1 {
		return []int{0}, nil
	}
	var all []int
	for _, n := range p.Nodes { // a cluster of Valkey can have several databases
		info, err := n.Info("keyspace")
		if err != nil {
			return nil, err
		}
		all = append(all, info.Databases()...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Keys returns the number of keys in the databases that were chosen.
func (p *Place) Keys(choice Selection) (keys int64, err error) {
	all, err := p.databases()
	if err != nil {
		return 0, err
	}
	for _, db := range all {
		if _, chosen := choice.target(db); !chosen {
			continue
		}
		for _, n := range p.Nodes {
			if err := n.Select(db); err != nil {
				return 0, err
			}
			v, err := n.Do("DBSIZE")
			if err != nil {
				return 0, err
			}
			count, _ := v.Int()
			keys += count
		}
	}
	return keys, nil
}

// image is a key as DUMP shows it.
type image struct {
	payload    []byte // nil: there is no such key
	refused    error  // the error reply, if the server sent no payload
	deadlineMS int64  // 0: none
	// large has the entries of a large stream, and payload then has the rest. It is nil otherwise.
	large *largeStream
}

// imageOf makes an image of the replies to DUMP, and to PEXPIRETIME or PTTL.
func (p *Place) imageOf(v, deadline resp.Value) (i image) {
	i.payload, i.refused = v.Text, cmp.Or(v.Err(), deadline.Err())
	ms, _ := deadline.Int()
	switch {
	case i.refused != nil || v.IsNull() || ms == gone:
		i.payload = nil
	case ms < 0: // it never expires
	case p.clocks:
		i.deadlineMS = ms
	default:
		i.deadlineMS = time.Now().UnixMilli() + ms
	}
	return i
}

// gone is the reply of PTTL and PEXPIRETIME for a missing key. A key can expire right after its
// DUMP.
const gone = -2

const (
	// imageBytes bounds the total size of the values in memory at once. A single value may be
	// larger.
	imageBytes = 16 << 20
	// unknownBytes is the size assumed for a value if MEMORY USAGE answers an error, for example
	// because the user may not run it.
	unknownBytes = 1 << 20
)

// fitting returns the length of the longest prefix of keys whose values fit into imageBytes
// together. The result is at least 1.
func (p *Place) fitting(db int, keys [][]byte) (n int, err error) {
	if reason, err := p.lacks(db); reason != "" || err != nil {
		return len(keys), err
	}
	sizes, err := p.Each(db, keys, []string{"MEMORY", "USAGE"})
	n = countFitting(sizes, func(v resp.Value) int64 {
		if v.Err() != nil {
			return unknownBytes
		}
		size, _ := v.Int() // 0 if there is no such key
		return size
	})
	if n <= 1 || !p.hasBundles() {
		return n, err
	}
	sizes, err = p.Each(db, keys[:n], []string{"XCFGGET"}) // MEMORY USAGE does not count bundles
	return countFitting(sizes, p.bytesOnDisk), err
}

// bytesOnDisk tells from a reply of XCFGGET how much of a stream's image comes from bundles.
func (p *Place) bytesOnDisk(config resp.Value) int64 {
	figures := connect.Pairs(config)
	if p.whole {
		return figures.Int("bytes-disk") + figures.Int("bytes-disk-delayed")
	}
	return figures.Int("bytes-disk")
}

func countFitting(replies []resp.Value, size func(resp.Value) int64) int {
	room := int64(imageBytes)
	for i, v := range replies {
		room -= size(v)
		if room < 0 {
			return max(i, 1)
		}
	}
	return len(replies)
}

// hasBundles reports whether a node had entries on disk within the last second.
func (p *Place) hasBundles() bool {
	if time.Since(p.askedDisk) > time.Second {
		p.askedDisk, p.bundles = time.Now(), slices.ContainsFunc(p.Nodes, func(n *connect.Conn) bool {
			info, _ := n.Info("disk") // the next command finds a broken connection
			return info.Int("disk_bundles") > 0
		})
	}
	return p.bundles
}

// images returns the images of keys, in their order. Only a single key can be read in parts, and
// fitting leaves a large key single.
func (p *Place) images(db int, keys [][]byte) ([]image, error) {
	if reason, err := p.lacks(db); reason != "" || err != nil {
		return make([]image, len(keys)), err
	}
	if len(keys) == 1 {
		if i, err := p.openLarge(db, keys[0]); i.large != nil || err != nil {
			return []image{i}, err
		}
	}
	if p.whole {
		return p.dump(db, keys, "XIMPORT", "DUMP")
	}
	return p.dump(db, keys, "DUMP")
}

// dump is images with a given command.
func (p *Place) dump(db int, keys [][]byte, command ...string) (all []image, err error) {
	replies, err := p.Each(db, keys, command, []string{p.deadlineCommand()})
	for pair := range slices.Chunk(replies, 2) {
		all = append(all, p.imageOf(pair[0], pair[1]))
	}
	return all, err
}

func (p *Place) deadlineCommand() string {
	if p.clocks {
		return "PEXPIRETIME"
	}
	return "PTTL"
}

// have reports for each key whether it exists.
func (p *Place) have(db int, keys [][]byte) ([]bool, error) {
	if reason, err := p.lacks(db); reason != "" || err != nil {
		return make([]bool, len(keys)), err
	}
	replies, err := p.askEach(db, keys, "EXISTS")
	all := make([]bool, len(replies))
	for i, v := range replies {
		count, _ := v.Int()
		all[i] = count > 0
	}
	return all, err
}

// askEach is Each for one command. It fails at an error reply.
func (p *Place) askEach(db int, keys [][]byte, words ...string) ([]resp.Value, error) {
	replies, err := p.Each(db, keys, words)
	for i := 0; i < len(replies) && err == nil; i++ {
		err = p.Of(keys[i]).ReplyError(replies[i])
	}
	return replies, err
}

// lacks says why p cannot store keys in a database, or returns "". The first call for a database
// other than 0 sends a command, so no reply may be outstanding then.
func (p *Place) lacks(db int) (reason string, err error) {
	reason, known := p.lacking[db]
	if known || db == 0 {
		return reason, nil
	}
	switch err := p.Nodes[0].Select(db); {
	case err == nil:
	case connect.Code(err) != "ERR":
		return "", err
	case p.oneDatabase():
		reason = fmt.Sprintf("a cluster with several shards has only database 0: choose one with --db %d:0", db)
	default:
		reason = fmt.Sprintf("%s has no database %d: start it with --databases %d", p.Nodes[0].Addr, db, db+1)
	}
	if p.lacking == nil {
		p.lacking = map[int]string{}
	}
	p.lacking[db] = reason
	return reason, nil
}

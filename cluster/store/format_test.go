package store

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/crashfs"
)

// The examples of docs/internals/format/cluster.md are what the code writes.
func TestBytesOfTheFormat(t *testing.T) {
	doc, err := os.ReadFile(filepath.Join("..", "..", "docs", "internals", "format", "cluster.md"))
	if err != nil {
		t.Fatal(err)
	}
	l := raft.Log{Index: 7, Term: 3, Data: []byte("the entry"), Extensions: []byte("ext"), AppendedAt: time.Unix(1_700_000_000, 0)}
	var record [recordHeader]byte
	putRecordHeader(record[:], &l)

	identity := Identity{NodeID: formatUUID(bytes.Repeat([]byte{0x11}, uuidSize)), ClusterID: formatUUID(bytes.Repeat([]byte{0x22}, uuidSize)), Shards: 3}
	nodes := crashfs.New()
	if err := WriteIdentity(nodes, testDir, identity); err != nil {
		t.Fatal(err)
	}
	meta, err := encodeMeta(&raft.SnapshotMeta{
		Version: 1, Index: 9, Term: 3, ConfigurationIndex: 1,
		Configuration: raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: "a", Address: "h:1"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string][]byte{
		"record": append(append(record[:], l.Extensions...), l.Data...),
		"vote":   bytes.TrimRight((&vote{term: 5, voteTerm: 4, candidate: []byte("a")}).block(), "\x00"),
		"node":   nodes.ReadFile(testDir + "/node"),
		"meta":   meta,
	} {
		var want strings.Builder
		for at := 0; at < len(b); at += 16 {
			fmt.Fprintf(&want, "%04x  % x\n", at, b[at:min(at+16, len(b))])
		}
		if !strings.Contains(string(doc), "```\n"+want.String()+"```\n") {
			t.Errorf("docs/internals/format/cluster.md does not show the %s that the code writes:\n%s", name, want.String())
		}
	}
}

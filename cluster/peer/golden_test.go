package peer

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// The bytes of docs/internals/format/peers.md. They change with the protocol's version only.
func TestGoldenBytes(t *testing.T) {
	request := func(kind RPCKind, m any) []byte {
		return wireFrame(wireHead{kind: kind, group: 2, request: 3}, encoded(m, "a"))
	}
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"hello": {(&hello{class: classBulk, cluster: "test", from: "a", to: "b"}).encode(),
			"53445048" + "01" + "02" + "1000" + "0400" + "74657374" + "0100" + "61" + "0100" + "62" + "881f615e"},
		"welcome": {(&welcome{cluster: "test", node: "b", reason: "no"}).encode(),
			"53445057" + "01" + "01" + "1100" + "0400" + "74657374" + "0100" + "62" + "0200" + "6e6f" + "ddc5e749"},
		"term": {request(rpcTerm, nil), "08000000" + "041b9732" + "01" + "08" + "0200" + "03000000"},
		"RequestPreVote": {request(RPCRequestPreVote, &raft.RequestPreVoteRequest{RPCHeader: rpcHeaderOf("a"), Term: 4, LastLogIndex: 5, LastLogTerm: 6}),
			"22000000" + "decb7c36" + "01" + "03" + "0200" + "03000000" +
				"01" + "03" + "0400000000000000" + "0500000000000000" + "0600000000000000"},
		"AppendEntries": {request(RPCAppendEntries, &raft.AppendEntriesRequest{RPCHeader: rpcHeaderOf("a"), Leader: []byte("a"), Term: 4,
			PrevLogEntry: 5, PrevLogTerm: 6, LeaderCommitIndex: 7, Entries: []*raft.Log{
				{Index: 8, Term: 9, Type: raft.LogCommand, Data: []byte("data"), Extensions: []byte("x"), AppendedAt: time.Unix(10, 11)}}}),
			"58000000" + "2d79034b" + "01" + "01" + "0200" + "03000000" +
				"03" + "03" + "0400000000000000" + "0500000000000000" + "0600000000000000" + "0700000000000000" + "01000000" +
				"0800000000000000" + "0900000000000000" + "00" + "0a00000000000000" + "0b000000" + "04000000" + "01000000" + "64617461" + "78"},
	} {
		if got := hex.EncodeToString(c.got); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

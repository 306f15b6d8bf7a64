package peer

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
)

// askedFollower reports what MakeRoom is asked for.
type askedFollower struct {
	Follower
	asked chan int
}

func (f askedFollower) MakeRoom(bytes int)               { f.asked <- bytes }
func (f askedFollower) LimitCommit(commit uint64) uint64 { return commit }
func (f askedFollower) Overloaded() bool                 { return false }

func TestLargeEntriesArriveWhole(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		_, a, b := netPair(t, func(a, _ *Options) { a.Limits.AppendBytes = 32 << 20 })
		from, to, follower := a.NewTransport(1), b.NewTransport(1), askedFollower{asked: make(chan int, 1)}
		to.UseFollower(follower)
		request, total := appendRequest(4, 0), 0
		for i, size := range []int{10, keepBufferBytes + 1, 9 << 20, 10} {
			request.Entries[i].Data = make([]byte, size)
			request.Entries[i].Extensions = []byte{byte(i)}
			_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(request.Entries[i].Data)
			total += size
		}
		sent := make(chan error)
		go func() { sent <- from.AppendEntries("b", "b", request, &raft.AppendEntriesResponse{}) }()
		q := <-to.Consumer()
		got := q.Command.(*raft.AppendEntriesRequest).Entries
		for i, want := range request.Entries {
			if !bytes.Equal(got[i].Data, want.Data) || !bytes.Equal(got[i].Extensions, want.Extensions) {
				t.Errorf("entry %d differs", i)
			}
		}
		q.Respond(&raft.AppendEntriesResponse{RPCHeader: rpcHeaderOf("b"), Term: request.Term, Success: true}, nil)
		if err := <-sent; err != nil {
			t.Error(err)
		}
		if len(follower.asked) == 0 || <-follower.asked < total {
			t.Error("the follower was not asked to make room")
		}
		closeNets(t, a, b)
	})
}

func TestLargeEntriesAreNotCopied(t *testing.T) {
	c := wireConn{self: "a", limit: 64 << 20, queue: 4 << 20}
	if err := c.put(wireHead{kind: RPCAppendEntries}, appendRequest(1, 8<<20)); err != nil || cap(c.out) > 1<<10 {
		t.Errorf("the buffer has %d bytes: %v", cap(c.out), err)
	}
	if err := c.put(wireHead{kind: rpcPing}, nil); err == nil {
		t.Error("the entry does not count for the queue")
	}
}

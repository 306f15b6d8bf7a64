// Package facts defines the types for what a node knows about its cluster. Package cluster and the
// client commands share these types.
package facts

import (
	"time"

	"github.com/streamd/streamd/cluster/peer"
)

// SlotRange is the slots From to To, both included.
type SlotRange struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// Users are the users of a cluster, as lines of an ACL file without the word "user". A value is
// never modified: a change makes a new one.
type Users struct {
	Revision uint64 // grows with each change; 0 while the cluster has no users of its own
	Lines    []string
}

// Health is the state of another node as this node sees it.
type Health uint8

const (
	Online  Health = iota
	Suspect        // this node has not heard from the node for a while
	Failed         // nor has any node that this node hears from
)

func (h Health) String() string { return [...]string{"online", "suspect", "failed"}[h] }

// Contact describes the contact between this node and a peer.
type Contact struct {
	Health    Health
	Connected bool      // the peer was heard lately; always true for this node itself
	Asked     time.Time // when the unanswered request to the peer was sent; zero: there is none
	Heard     time.Time // when this node last heard from the peer; zero: never

	Level    int   // feature level of the peer's program; 0 while the peer is silent
	LogBytes int64 // size of the peer's log on disk, for all shards

	SentinelPort int // where the peer answers as a Sentinel; 0: nowhere, or it was never heard

	RTT        time.Duration   // round-trip time of this node's last request; zero: none yet
	Links      []peer.LinkView // connections between this node and the peer
	Reconnects int64           // how often this node had to reconnect to the peer

	NoRoom  bool // the node's disk has reached the reserve
	Crowded bool // the node's disk takes additions only if as much data goes
	Outrun  bool // this node has no disk space for the log that the peer needs to catch up

	SyncTime  time.Duration // median of the recent syncs of the node's log; 0: unknown
	DiskLost  time.Duration // how long the node's disk has hung within HangWindow
	Probation bool          // the node was impaired or silent lately, so balancing avoids it

	LeaderZone string // the zone in which the node wants the leaders; "": none

	ClockOffsetMS int64 // how far the peer's clock is ahead of the time that this node uses
	WrongClock    bool  // the peer uses the majority's time, because its own clock differs

	Room   Room // as last reported
	Users  NodeUsers
	Report Report // empty for this node itself, and for nodes before feature level 5
}

// AskedMS returns Asked in Unix milliseconds, 0 if no request is unanswered.
func (c *Contact) AskedMS() int64 { return unixMS(c.Asked) }

// HeardMS returns Heard in Unix milliseconds, 0 if this node has never heard from the peer.
func (c *Contact) HeardMS() int64 { return unixMS(c.Heard) }

func unixMS(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

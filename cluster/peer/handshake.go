package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"
	"time"
)

// Before the first frame the side that dialed says who it is and whom it expects, and the other answers:
//
//	hello    "SDPH" u8 version, u8 class, u16 length of the rest; names: cluster, from, to; u32 CRC-32C of all before
//	welcome  "SDPW" u8 version, u8 status, u16 length of the rest; names: cluster, node, reason; u32 CRC-32C of all before
//
// A name is a u16 length and bytes. An empty cluster is a guest's, who knows none yet: it may only call. An empty to is for
// calls by address. With a status other than 0 the reason says why, and the connection is closed.
const (
	helloMagic   = "SDPH"
	welcomeMagic = "SDPW"

	greetingHeadBytes = 8
	maxGreetingBytes  = 1 << 10

	welcomeDone    = 0
	welcomeRefused = 1
)

// A connClass says what a connection carries, so that nothing big is in the way of what must be in time.
type connClass uint8

const (
	classControl  connClass = 1 // heartbeats, votes, terms
	classBulk     connClass = 2 // entries
	classCall     connClass = 3 // Net.Call
	classSnapshot connClass = 4 // one snapshot, then the connection ends
	classFiles    connClass = 5 // FileConn
)

func (c connClass) String() string {
	switch c {
	case classControl:
		return "control"
	case classBulk:
		return "bulk"
	case classCall:
		return "call"
	case classSnapshot:
		return "snapshot"
	case classFiles:
		return "files"
	}
	return fmt.Sprintf("class %d", uint8(c))
}

// transfers reports whether a connection serves one transfer. A node may have several of these, and
// they have no pings.
func (c connClass) transfers() bool { return c == classSnapshot || c == classFiles }

// patience is how many times longer than on a control connection silence is tolerated: large frames take their time on a slow line.
func (c connClass) patience() time.Duration {
	if c == classControl {
		return 1
	}
	return 8
}

// patienceWith is the patience for a connection on which large frames are on their way, or none are.
func (c connClass) patienceWith(heavy bool) time.Duration {
	if heavy {
		return c.patience()
	}
	return min(c.patience(), 2)
}

// reception limits the connections whose other side has not said yet who it is.
type reception struct {
	mu    sync.Mutex // guards what follows; no other is taken with it
	free  int
	taken map[string]int // by host
}

// enter takes a place for a connection from a host. It grants one as long as more places are free than this host has taken. So a host that wants many
// leaves some to others, and gets half of all if nobody else wants any.
func (r *reception) enter(host string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.taken[host] >= r.free {
		return false
	}
	r.free--
	r.taken[host]++
	return true
}

// leave gives a place back.
func (r *reception) leave(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free++
	if r.taken[host]--; r.taken[host] == 0 {
		delete(r.taken, host)
	}
}

type hello struct {
	class             connClass
	cluster, from, to string
}

type welcome struct {
	cluster, node string
	reason        string // not empty: refused
	name          string // in the certificate; not sent
}

// ErrHandshake is wrapped by what ends a connection before its first frame.
var ErrHandshake = errors.New("handshake")

const portHint = "Nodes meet at cluster-port, by default the port for clients + 10000"

var errNoNode = fmt.Errorf("%w: the other side does not speak the protocol of nodes, or one of the two uses TLS. %s",
	ErrHandshake, portHint)

func (h *hello) encode() []byte {
	return encodeGreeting(helloMagic, uint8(h.class), h.cluster, h.from, h.to)
}

func (w *welcome) encode() []byte {
	status := uint8(welcomeDone)
	if w.reason != "" {
		status = welcomeRefused
	}
	return encodeGreeting(welcomeMagic, status, w.cluster, w.node, w.reason)
}

func encodeGreeting(magic string, what uint8, names ...string) []byte {
	w := wireWriter{b: append([]byte(magic), wireVersion, what, 0, 0)}
	for _, n := range names {
		w.name([]byte(n))
	}
	binary.LittleEndian.PutUint16(w.b[6:], uint16(len(w.b)+4-greetingHeadBytes))
	w.u32(crc32.Checksum(w.b, wireTable))
	return w.b
}

// readGreeting reads the head first: nothing is allocated for a stranger but what fits the limit.
func readGreeting(r io.Reader, magic string) (what uint8, names [3]string, err error) {
	head := make([]byte, greetingHeadBytes)
	if _, err := io.ReadFull(r, head); err != nil {
		return 0, names, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	if string(head[:4]) != magic {
		return 0, names, errNoNode
	}
	size := int(binary.LittleEndian.Uint16(head[6:]))
	if size < 4 || size > maxGreetingBytes {
		return 0, names, fmt.Errorf("%w: greeting of %d bytes, %d allowed", ErrHandshake, size, maxGreetingBytes)
	}
	b := append(head, make([]byte, size)...)
	if _, err := io.ReadFull(r, b[greetingHeadBytes:]); err != nil {
		return 0, names, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	if crc32.Checksum(b[:len(b)-4], wireTable) != binary.LittleEndian.Uint32(b[len(b)-4:]) {
		return 0, names, fmt.Errorf("%w: wrong checksum", ErrHandshake)
	}
	if head[4] != wireVersion {
		return 0, names, errGreetingVersion{head[4]}
	}
	p := wireParser{b: b[greetingHeadBytes : len(b)-4]}
	for i := range names {
		names[i] = string(p.name())
	}
	if p.bad || len(p.b) > 0 {
		return 0, names, fmt.Errorf("%w: malformed greeting", ErrHandshake)
	}
	return head[5], names, nil
}

type errGreetingVersion struct{ version uint8 }

func (e errGreetingVersion) Error() string {
	return fmt.Sprintf("handshake: protocol version %d, this node speaks %d", e.version, wireVersion)
}

func (e errGreetingVersion) Unwrap() error { return ErrHandshake }

func readHello(r io.Reader) (hello, error) {
	class, names, err := readGreeting(r, helloMagic)
	h := hello{class: connClass(class), cluster: names[0], from: names[1], to: names[2]}
	if err == nil && (class < uint8(classControl) || class > uint8(classFiles)) {
		err = fmt.Errorf("%w: unknown class of connection %d", ErrHandshake, class)
	}
	return h, err
}

func readWelcome(r io.Reader) (welcome, error) {
	status, names, err := readGreeting(r, welcomeMagic)
	w := welcome{cluster: names[0], node: names[1]}
	if err == nil && status != welcomeDone {
		w.reason = printable([]byte(names[2]))
		err = fmt.Errorf("%w: %w: %s", ErrHandshake, ErrRefused, w.reason)
	}
	return w, err
}

// A vouching tells whether the other side of a connection, going by its certificate, may have an id. An error that wraps ErrStranger means
// that nothing is known of the id. It is nil without TLS.
type vouching func(id string) error

// judge decides whether a connection is taken.
func (h *hello) judge(self, cluster string, vouch vouching) error {
	switch {
	case !ValidName(h.from):
		return fmt.Errorf("%w: %q is no node id", ErrHandshake, printable([]byte(h.from)))
	case h.from == self:
		return fmt.Errorf("%w: node %s is this node: its address leads back, or its directory was copied", ErrHandshake, self)
	case h.cluster == "" && h.class != classCall:
		return fmt.Errorf("%w: a node without a cluster may only call", ErrHandshake)
	case h.cluster != "" && h.cluster != cluster:
		return fmt.Errorf("%w: cluster %q expected, this node is of %q", ErrHandshake, printable([]byte(h.cluster)), cluster)
	case h.to == "" && h.class != classCall:
		return fmt.Errorf("%w: a %s connection must name the node it expects", ErrHandshake, h.class)
	case h.to != "" && h.to != self:
		return fmt.Errorf("%w: node %q expected, this is %s", ErrHandshake, printable([]byte(h.to)), self)
	}
	return vouch.judge(h.from, h.class == classCall)
}

// judge decides whether a node may have an id. With strangers set a node that nobody knows is taken too: it can only call, and each call decides for
// itself.
func (v vouching) judge(id string, strangers bool) error {
	if v == nil {
		return nil
	}
	if err := v(id); err != nil && !(strangers && errors.Is(err, ErrStranger)) {
		return fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	return nil
}

// judge decides on the other side's answer to h.
func (w *welcome) judge(h *hello, vouch vouching) error {
	switch {
	case !ValidName(w.node):
		return fmt.Errorf("%w: %q is no node id", ErrHandshake, printable([]byte(w.node)))
	case h.to != "" && w.node != h.to:
		return fmt.Errorf("%w: node %s expected, this is %s", ErrHandshake, h.to, w.node)
	case h.cluster != "" && w.cluster != h.cluster:
		return fmt.Errorf("%w: cluster %q expected, the node is of %q", ErrHandshake, h.cluster, printable([]byte(w.cluster)))
	}
	return vouch.judge(w.node, h.to == "")
}

// MaxNameBytes bounds the names of nodes and clusters, and their ids.
const MaxNameBytes = 64

// ValidName reports whether s may be a node or cluster id: it goes into addresses, certificates, log lines and files.
func ValidName(s string) bool {
	if s == "" || len(s) > MaxNameBytes {
		return false
	}
	for _, c := range []byte(s) {
		ok := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_'
		if !ok {
			return false
		}
	}
	return true
}

// greet is the handshake of the side that dialed. The caller has set a deadline.
func greet(conn net.Conn, h *hello, vouch vouching) (welcome, error) {
	if _, err := conn.Write(h.encode()); err != nil {
		return welcome{}, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	w, err := readWelcome(conn)
	if err != nil {
		return w, err
	}
	return w, w.judge(h, vouch)
}

// receive is the handshake of the side that accepted. The caller has set a deadline.
func receive(conn net.Conn, self, cluster string, vouch vouching) (hello, error) {
	h, err := readHello(conn)
	var version errGreetingVersion
	if err != nil && !errors.As(err, &version) {
		return h, err // no answer for what may be anything
	}
	if err == nil {
		err = h.judge(self, cluster, vouch)
	}
	w := welcome{cluster: cluster, node: self}
	if err != nil {
		w.reason = err.Error()
		if h.cluster == "" && h.class != classCall {
			w.cluster = ""
		}
	}
	if _, werr := conn.Write(w.encode()); werr != nil && err == nil {
		err = fmt.Errorf("%w: %w", ErrHandshake, werr)
	}
	return h, err
}

package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
)

// A frame between nodes, little-endian:
//
//	0   u32  length   of what follows the checksum
//	4   u32  checksum CRC-32C of what follows
//	8   u8   version  1
//	9   u8   kind     bit 7 set in an answer
//	10  u16  group
//	12  u32  request  chosen by the asking side, repeated in the answer
//	16  …    payload  an answer's begins with a status: 0 and the answer, or 1 and the reason as text
const (
	wireHeadBytes = 16
	wireCovered   = 8 // where length and checksum begin to count
	wireVersion   = 1
	wireAnswer    = 0x80

	answerDone    = 0
	answerRefused = 1
)

// RPCKind is what a frame asks for.
type RPCKind uint8

// Kinds of frames. Those from FirstCall on are free for Net.Handle.
const (
	RPCAppendEntries   RPCKind = 1
	RPCRequestVote     RPCKind = 2
	RPCRequestPreVote  RPCKind = 3
	RPCTimeoutNow      RPCKind = 4
	RPCInstallSnapshot RPCKind = 5
	rpcSnapshotChunk   RPCKind = 6
	rpcSnapshotWait    RPCKind = 7
	rpcTerm            RPCKind = 8
	rpcPing            RPCKind = 9
	rpcFile            RPCKind = 10
	FirstCall          RPCKind = 32
	lastCall           RPCKind = 127
)

func (k RPCKind) String() string {
	names := [...]string{
		RPCAppendEntries: "AppendEntries", RPCRequestVote: "RequestVote", RPCRequestPreVote: "RequestPreVote",
		RPCTimeoutNow: "TimeoutNow", RPCInstallSnapshot: "InstallSnapshot", rpcSnapshotChunk: "snapshot chunk",
		rpcSnapshotWait: "snapshot wait", rpcTerm: "term", rpcPing: "ping", rpcFile: "file",
	}
	if int(k) < len(names) && names[k] != "" {
		return names[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

var (
	errWireVersion  = errors.New("frame of an unknown version")
	errWireChecksum = errors.New("frame with a wrong checksum")
	errWireSize     = errors.New("frame of an impossible size")
	errWirePayload  = errors.New("frame with a malformed payload")
)

var wireTable = crc32.MakeTable(crc32.Castagnoli)

// A wireHead is a frame without its payload.
type wireHead struct {
	kind    RPCKind // without wireAnswer
	answer  bool
	group   uint16
	request uint32
}

// beginFrame appends a frame's head; the payload is appended next, then endFrame is called.
func beginFrame(b []byte, h wireHead) []byte {
	kind := byte(h.kind)
	if h.answer {
		kind |= wireAnswer
	}
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0, wireVersion, kind)
	b = binary.LittleEndian.AppendUint16(b, h.group)
	return binary.LittleEndian.AppendUint32(b, h.request)
}

// endFrame fills in length and checksum of the frame that begins at start.
func endFrame(b []byte, start int) {
	f := b[start:]
	binary.LittleEndian.PutUint32(f, uint32(len(f)-wireCovered))
	binary.LittleEndian.PutUint32(f[4:], crc32.Checksum(f[wireCovered:], wireTable))
}

// A wireReader takes frames from a connection.
type wireReader struct {
	r       *bufio.Reader
	limit   int // of a payload
	kept    []byte
	scratch [wireHeadBytes]byte

	beforeLarge func(h wireHead, size int) // precedes a payload above wireStepBytes; may be nil
}

const (
	wireBufferBytes = 32 << 10
	// wireStepBytes is how much is allocated before as much has arrived: a length alone must not reserve memory.
	wireStepBytes = 1 << 20
	// wireGrowth is the factor of each further step.
	wireGrowth = 8
)

func newWireReader(conn net.Conn, limit int) *wireReader {
	return &wireReader{r: bufio.NewReaderSize(conn, wireBufferBytes), limit: limit}
}

// buffered reports whether all of another frame was received already, so that next does not wait.
func (w *wireReader) buffered() bool {
	if w.r.Buffered() < wireHeadBytes {
		return false
	}
	head, _ := w.r.Peek(wireCovered)
	return int64(w.r.Buffered()) >= wireCovered+int64(binary.LittleEndian.Uint32(head))
}

// next returns the next frame. The payload is the caller's to keep when keep says so for its kind; else it is valid until the
// next call.
func (w *wireReader) next(keep func(wireHead) bool) (wireHead, []byte, error) {
	var h wireHead
	if _, err := io.ReadFull(w.r, w.scratch[:]); err != nil {
		return h, nil, err
	}
	head := w.scratch[:]
	size := int64(binary.LittleEndian.Uint32(head)) - (wireHeadBytes - wireCovered)
	if size < 0 || size > int64(w.limit) {
		return h, nil, fmt.Errorf("%w: %d bytes, %d allowed", errWireSize, size, w.limit)
	}
	if head[8] != wireVersion {
		return h, nil, fmt.Errorf("%w: %d", errWireVersion, head[8])
	}
	h.kind, h.answer = RPCKind(head[9]&^wireAnswer), head[9]&wireAnswer != 0
	h.group = binary.LittleEndian.Uint16(head[10:])
	h.request = binary.LittleEndian.Uint32(head[12:])
	if size > wireStepBytes && w.beforeLarge != nil {
		w.beforeLarge(h, int(size))
	}
	payload, err := w.payload(int(size), keep(h))
	if err != nil {
		return h, nil, err
	}
	sum := crc32.Update(crc32.Checksum(head[wireCovered:], wireTable), wireTable, payload)
	if sum != binary.LittleEndian.Uint32(head[4:]) {
		return h, nil, fmt.Errorf("%w: %s, %d bytes", errWireChecksum, h.kind, size)
	}
	return h, payload, nil
}

func (w *wireReader) payload(size int, keep bool) ([]byte, error) {
	var b []byte
	switch {
	case keep:
		b = make([]byte, min(size, wireStepBytes))
	case cap(w.kept) < min(size, wireStepBytes):
		w.kept = make([]byte, min(size, wireStepBytes))
		b = w.kept
	default:
		b = w.kept[:min(size, wireStepBytes)]
	}
	got := 0
	for {
		n, err := io.ReadFull(w.r, b[got:])
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err != nil && len(b) > got {
			return nil, err
		}
		got += n
		if got == size {
			return b, nil
		}
		next := size
		for next > wireGrowth*len(b) { // so the last step leaves little garbage
			next = (next + wireGrowth - 1) / wireGrowth
		}
		grown := make([]byte, next)
		copy(grown, b)
		b = grown
	}
}

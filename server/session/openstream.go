package session

import "github.com/streamd/streamd/stream"

// OpenStream is the stream that a connection reads with XIMPORT READ. Like a long reply, it keeps
// deleted entries in memory and on disk until it is read or the connection ends.
type OpenStream struct {
	DB     int
	Key    string
	Image  *stream.Stream
	Limits stream.Limits // sizes of the nodes in the payloads
	ReadTo stream.ID     // the last entry that was sent
}

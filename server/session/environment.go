package session

import "time"

// Environment is what health checks need to know about a server's files. Zero values are unknown.
type Environment struct {
	DiskSizeBytes    int64     // of the disk with the data directory
	ClientCertExpiry time.Time // when clients with TLS can no longer connect
	PeerCertExpiry   time.Time // when other nodes can no longer connect
	UntrustedNodes   string    // peer.TLS.Untrusted, with commas
	MissingFile      string    // see aof.Log.MissingFile
}

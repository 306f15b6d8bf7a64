package objects

import (
	"context"
	"net"
	"time"
)

const PartBytes = firstPartBytes

// DialOnly makes a bucket that was not used yet resolve all names to one address.
func DialOnly(s Store, addr string) {
	t := s.(*bucket).transport
	t.Proxy = nil
	t.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) { return t.dial(ctx, network, addr) }
}

// SetLimits shortens the waits of a bucket that was not used yet.
func SetLimits(s Store, retries, silence time.Duration) {
	s.(*bucket).retryFor, s.(*bucket).transport.silence = retries, silence
}

package objects

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

const (
	dialWithin = 10 * time.Second
	// silenceLimit ends a connection on which no byte moves. A slow transfer has no limit.
	silenceLimit       = time.Minute
	maxIdleConnections = 16
	maxRefusalBytes    = 64 << 10
)

// transport carries the requests of one bucket, over HTTP/1.
type transport struct {
	http.Transport
	silence  time.Duration
	answered atomic.Bool  // the endpoint has answered as S3 does, or is overloaded
	skew     atomic.Int64 // nanoseconds by which the server's clock was behind at its last refusal
}

// newTransport trusts the system's authorities, and those in caFile.
func newTransport(caFile string) (*transport, error) {
	t := &transport{silence: silenceLimit}
	t.Proxy, t.DialContext, t.DisableCompression = http.ProxyFromEnvironment, t.dial, true
	t.MaxIdleConnsPerHost, t.IdleConnTimeout = maxIdleConnections, silenceLimit/2
	t.TLSHandshakeTimeout = dialWithin
	if caFile == "" {
		return t, nil
	}
	text, err := os.ReadFile(caFile)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE or ca_bundle: %v", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE or ca_bundle: %s has no certificate in PEM form", caFile)
	}
	t.TLSClientConfig = &tls.Config{RootCAs: roots}
	return t, nil
}

func (t *transport) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialWithin}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return watchedConn{conn, t.silence}, nil
}

// RoundTrip refuses the pages of web servers and proxies. The library would take their 404 for a
// missing object.
func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	r, err := t.Transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	foreign := request.Method == http.MethodGet && r.Header.Get("ETag") == "" &&
		strings.HasPrefix(r.Header.Get("Content-Type"), "text/html")
	if r.StatusCode >= http.StatusMultipleChoices {
		if at, err := http.ParseTime(r.Header.Get("Date")); err == nil {
			t.skew.Store(int64(time.Since(at)))
		}
		body, err := io.ReadAll(io.LimitReader(r.Body, maxRefusalBytes))
		_ = r.Body.Close() // it was only read
		if err != nil {
			return nil, err
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		foreign = r.StatusCode == http.StatusNotFound && len(body) > 0 && !bytes.Contains(body, []byte("<Code>"))
	}
	if foreign {
		_ = r.Body.Close() // it was only read
		return nil, fmt.Errorf("it sent a web page (%s), and is no S3 endpoint", r.Status)
	}
	t.answered.Store(true)
	return r, nil
}

// watchedConn extends both deadlines at each read and write, because net/http waits for the
// response while it still sends the request.
type watchedConn struct {
	net.Conn
	silence time.Duration
}

func (c watchedConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.silence)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.silence)) // Write reports a closed connection
	return c.Conn.Write(p)
}

// Package s3test starts a real S3 server on loopback for a test: SeaweedFS or MinIO, behind a proxy
// that can fail. A mock serves the quick run, and stands in for directory buckets.
package s3test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/suite"
)

// The only bucket, and the keys for it.
const (
	Bucket    = "backups"
	AccessKey = "TESTACCESSKEY"
	SecretKey = "test#secret;key"
)

// Server is an S3 server with an empty Bucket.
type Server struct {
	*Proxy
	CredentialsFile string
}

// Start starts a SeaweedFS that ends with the test. It skips the test in the quick run, and outside
// CI also if its program weed is not in PATH.
func Start(t testing.TB) *Server {
	t.Helper()
	suite.Long(t, "it starts an S3 server")
	return start(t, "weed", weedCommand)
}

// command prepares a server for a directory, and returns its address for S3.
type command func(t testing.TB, dir string) (cmd *exec.Cmd, addr string)

func start(t testing.TB, program string, prepare command) *Server {
	t.Helper()
	suite.Tool(t, program)
	s := &Server{CredentialsFile: writeCredentials(t)}
	for tries := 1; ; tries++ { // another process may take a port first
		addr, err := launch(t, prepare)
		if err == nil {
			s.Proxy = newProxy(t, addr)
			return s
		}
		if tries == 3 {
			t.Fatal(err)
		}
	}
}

// Target returns the URL of a prefix in the bucket.
func (*Server) Target(prefix string) string { return "s3://" + Bucket + "/" + prefix }

// Options returns the options for objects.Open.
func (s *Server) Options() objects.Options {
	return objects.Options{Endpoint: s.Endpoint, CredentialsFile: s.CredentialsFile}
}

// Flags returns the flags for a server, and for the commands that take a target.
func (s *Server) Flags() []string {
	return []string{"--backup-endpoint", s.Endpoint, "--backup-credentials-file", s.CredentialsFile}
}

func writeCredentials(t testing.TB) string {
	path := filepath.Join(t.TempDir(), "credentials")
	write(t, path, "[default]\naws_access_key_id = "+AccessKey+"\naws_secret_access_key = "+SecretKey+"\n")
	return path
}

func write(t testing.TB, path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// portFlags gives each listener a free port, and returns the address for S3.
func portFlags(t testing.TB) (flags []string, addr string) {
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		for _, flag := range []string{"port.grpc", "port"} {
			port := suite.FreePort(t)
			addr = fmt.Sprint("127.0.0.1:", port)
			flags = append(flags, fmt.Sprintf("-%s.%s=%d", part, flag, port))
			// No flag moves these sockets.
			t.Cleanup(func() { _ = os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", part, port)) })
		}
	}
	return flags, addr
}

func weedCommand(t testing.TB, dir string) (*exec.Cmd, string) {
	write(t, filepath.Join(dir, "s3.json"), fmt.Sprintf(`{"identities": [{"name": "test", "actions": ["Admin"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, AccessKey, SecretKey))
	ports, addr := portFlags(t)
	return exec.Command("weed", append([]string{
		"-logtostderr", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024",
		"-volume.max=100", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.iam=false", "-s3.localSocket=s3.sock",
	}, ports...)...), addr
}

func launch(t testing.TB, prepare command) (addr string, err error) {
	dir := t.TempDir()
	cmd, addr := prepare(t, dir)
	var log strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(cmd.Env, "HOME="+dir, "TMPDIR="+dir), &log
	if err := cmd.Start(); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // it is killed
		cancel()
		close(ended)
	}()
	stop := func() {
		_ = cmd.Process.Kill() // it may have ended
		<-ended
	}
	t.Cleanup(stop)
	for err = makeBucket(ctx, addr); err != nil; err = makeBucket(ctx, addr) {
		select {
		case <-ctx.Done():
			stop()
			return "", fmt.Errorf("%s did not start: %w\n%s", cmd.Path, err, &log)
		case <-time.After(50 * time.Millisecond):
		}
	}
	return addr, nil
}

// makeBucket succeeds once the server can store an object.
func makeBucket(ctx context.Context, addr string) error {
	transport, err := minio.DefaultTransport(false)
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	client, err := minio.New(addr, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), MaxRetries: 1, Transport: transport,
	})
	if err != nil {
		return err
	}
	err = client.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{})
	if err != nil && !strings.HasPrefix(minio.ToErrorResponse(err).Code, "BucketAlready") {
		return err
	}
	for range 2 { // a new SeaweedFS holds its second write for 13 s
		if _, err := client.PutObject(ctx, Bucket, "ready", strings.NewReader("x"), 1, minio.PutObjectOptions{}); err != nil {
			return err
		}
	}
	return client.RemoveObject(ctx, Bucket, "ready", minio.RemoveObjectOptions{})
}

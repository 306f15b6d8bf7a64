package s3test

import (
	"encoding/base64"
	"os/exec"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// Domain is the name under which MinIO takes host-style requests, as in backups.localhost.
const Domain = "localhost"

// KMSKey is the only key of MinIO for server-side encryption.
const KMSKey = "test-key"

// StartMinIO is Start for MinIO, which needs the program minio in PATH. Only `make suites` runs it.
func StartMinIO(t testing.TB) *Server {
	t.Helper()
	suite.VeryLong(t, "it starts MinIO")
	return start(t, "minio", func(t testing.TB, _ string) (*exec.Cmd, string) {
		_, addr := portFlags(t)
		minio := exec.Command("minio", "server", "--quiet", "--address", addr, "data")
		minio.Env = []string{
			"MINIO_ROOT_USER=" + AccessKey, "MINIO_ROOT_PASSWORD=" + SecretKey, "MINIO_DOMAIN=" + Domain,
			"MINIO_KMS_SECRET_KEY=" + KMSKey + ":" + base64.StdEncoding.EncodeToString(make([]byte, 32)),
			"MINIO_BROWSER=off", "MINIO_UPDATE=off",
		}
		return minio, addr
	})
}

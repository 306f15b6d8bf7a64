// Package protocol checks replies. It plays the transcripts of ../testdata/transcripts on every
// kind of server, and compares generated sessions with a real Redis.
package protocol

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

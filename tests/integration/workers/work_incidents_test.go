package workers

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestLastErrorOfAPythonProgram(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	c.Do("XADD", "s", "*", "a", "b")
	suite.Start(t, kit.Command(t, kit.Binary, "work", "s", "g", "--addr", p.Sock, "--backoff", "1h", "--",
		suite.Tool(t, "python3"), "-c", "{}['amount']"))
	kit.Until(t, "the exception", func() bool {
		return strings.Contains(c.Do("XGROUP", "DUE", "s", "g", "WITHERRORS").String(), "KeyError: 'amount'")
	})
}

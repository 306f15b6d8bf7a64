package capacity

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func allowsHugePages(t *testing.T, pid int) bool {
	status := kit.Must[[]byte](t)(os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)))
	return strings.Contains(string(status), "THP_enabled:\t1")
}

func TestDisableTHP(t *testing.T) {
	if !allowsHugePages(t, os.Getpid()) {
		t.Skip("a server would inherit that huge pages are off")
	}
	for value, flags := range map[string][]string{"yes": nil, "no": {"--disable-thp", "no"}} {
		p := kit.StartStreamd(t, kit.Binary, flags...)
		kit.Equal(t, "huge pages with disable-thp "+value, allowsHugePages(t, p.Cmd.Process.Pid), value == "no")
		c := p.Client()
		kit.Equal(t, "the setting", string(c.Do("CONFIG", "GET", "disable-thp").Elems[1].Text), value)
		for _, next := range []string{"yes", "no"} {
			kit.Equal(t, "CONFIG SET takes "+next, c.Do("CONFIG", "SET", "disable-thp", next).Err() == nil, next == value)
		}
	}
}

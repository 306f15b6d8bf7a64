package tools

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func consolePage(t *testing.T, method, url string) string {
	request := kit.Must[*http.Request](t)(http.NewRequestWithContext(t.Context(), method, "http://"+url, nil))
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = reply.Body.Close() }()
	return string(kit.Must[[]byte](t)(io.ReadAll(reply.Body)))
}

// The idle time cannot exceed the visibility, so a longer time counts from the delivery.
func TestConsoleShowsAHungHandler(t *testing.T) {
	suite.Long(t, "a job outlasts its visibility")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	web := withConsole(p)
	p.Client().RunLines("XADD jobs * a b", "XGROUP CREATE jobs g 0 VISIBILITY 3s")
	suite.Start(t, kit.Command(t, kit.Binary, "work", "jobs", "g", "--addr", p.Sock, "--",
		"sh", "-c", "while kill -0 $PPID; do sleep 1; done"))
	longer := regexp.MustCompile(`(?s)Held for.*"n">(([5-9]|\d\d)(\.\d)? s|\d+ min)`)
	kit.Until(t, "the console counts on", func() bool {
		return longer.MatchString(consolePage(t, http.MethodGet, web+"/group?key=jobs&group=g"))
	})
}

func TestPolicyPausesAResumedWorker(t *testing.T) {
	suite.Long(t, "it starts a worker")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	web := withConsole(p)
	c := p.Client()
	c.RunLines("XGROUP CREATE jobs:a g 0 MKSTREAM PAUSED yes", "XGROUP CREATE jobs:b g 0 MKSTREAM PAUSED no")
	resumed, overriding := p.StartWorker("jobs:a"), p.StartWorker("jobs:b")
	consolePage(t, http.MethodPost, web+"/do?do=resume&key=jobs:a&group=g")
	resumed.Works("first")

	c.RunLines("XPOLICY SET pause MATCH jobs:* PAUSED yes", "XADD jobs:a * name second")
	overriding.Works("meanwhile")
	p.InLog("jobs:b.*overrides the pause of a policy")
	kit.Equal(t, "whether the paused worker ran", resumed.Ran("second"), false)
	c.RunLines("XPOLICY DEL pause")
	kit.Until(t, "the pause ends", func() bool { return resumed.Ran("second") })
}

func TestStatusCountsQueuesWhoseWorkersFail(t *testing.T) {
	suite.Long(t, "it starts six workers")
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	p.StartWorker("healthy").Works("first")
	for i := range 5 {
		key := fmt.Sprint("jobs", i)
		p.Client().RunLines("XADD " + key + " * a b")
		suite.Start(t, kit.Command(t, kit.Binary, "work", key, "g", "--addr", p.Sock, "--attempts", "1", "--", "false"))
	}
	kit.Until(t, "status counts the queues", func() bool {
		code, out := kit.RunStreamd(t, "status", "--check", "--addr", p.Sock)
		return code == 0 && strings.Contains(out, " 5 queues need a look: see `streamd queues`")
	})
}

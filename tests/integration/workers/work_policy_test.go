package workers

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// The manual's services must leave the history that a policy keeps.
func TestServicesLeaveRetentionToPolicies(t *testing.T) {
	suite.Long(t, "starts three servers and workers")
	t.Parallel()
	for path, prefix := range map[string]string{
		"docs/production.md":              "streamd work ",
		"docs/workers.md":                 "WORK=",
		"packaging/streamd-work@.service": "WORK=",
	} {
		t.Run(path, func(t *testing.T) {
			example := regexp.MustCompile(prefix + "(.*) -- ").FindStringSubmatch(kit.ReadText(t, "../../../"+path))
			if example == nil {
				t.Fatal("the file shows no worker")
			}
			key := strings.Fields(example[1])[0]
			p := kit.StartTCP(t, kit.Binary)
			c := p.Client()
			c.RunLines("XPOLICY SET p MATCH * KEEP 30d")
			for day := range 20 {
				c.RunLines(fmt.Sprintf("XADD %s %d f v", key, time.Now().AddDate(0, 0, day-19).UnixMilli()))
			}
			kit.WantRun(t, 0, "", strings.Fields("work "+example[1]+" --until-empty --addr "+p.Addr+" -- true")...)
			c.Want(":20", "XLEN", key)
			p.Eventually(`"KEEP", "30d"`, "XCFGGET", key)
		})
	}
}

package health

import (
	"fmt"
	"time"
)

// sourceGrace is how long a link that has worked may be down without a finding.
const sourceGrace = 10 * time.Second

// checkSource finds a source of replicaof that cannot be copied.
func checkSource(s *server, found report) {
	f := s.Host.Following()
	if f == nil || f.Up() || f.Trouble == "" {
		return
	}
	problem := "the source cannot be copied"
	if f.ID != "" {
		down := time.Duration(f.LostMS) * time.Millisecond
		if down < sourceGrace {
			return
		}
		problem = fmt.Sprint("the source has been away for ", down.Round(time.Second))
	}
	found(problem+": "+f.Trouble, "remove the cause; the server keeps trying. To give up the source and "+
		"all that was not copied, send `REPLICAOF NO ONE`, and remove any replicaof from the configuration")
}

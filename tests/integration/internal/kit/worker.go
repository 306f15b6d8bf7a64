package kit

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/tests/suite"
)

// Worker is a `streamd work` of the group g, which prints its jobs.
type Worker struct {
	server *Process
	key    string
	out    suite.Log
}

// StartWorker starts a Worker on a stream. It ends with the test.
func (p *Process) StartWorker(key string, flags ...string) *Worker {
	w := &Worker{server: p, key: key}
	cmd := Command(p.T, Binary, slices.Concat([]string{"work", key, "g", "--addr", p.Sock}, flags, []string{"--", "cat"})...)
	cmd.Stdout = &w.out
	suite.Start(p.T, cmd)
	return w
}

// Ran reports whether the worker has run a job with this text.
func (w *Worker) Ran(job string) bool { return strings.Contains(w.out.String(), job) }

// Works adds a job, and waits until the worker has run it.
func (w *Worker) Works(job string) {
	w.server.T.Helper()
	RunTool(w.server.T, job, Binary, "add", w.key, "--field", "name", "--addr", w.server.Sock)
	Until(w.server.T, "the worker runs "+job, func() bool { return w.Ran(job) })
}

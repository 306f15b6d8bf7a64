package account

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// script is an application in another language. Its producer reads a job's number and payload from
// each line, and answers with a line that has its error or nothing. Its handlers get a URL.
type script struct {
	*rig
	command     []string // all but the role
	jobs        io.Writer
	answers     *bufio.Scanner
	producer    *suite.Process
	stopWorkers func()
}

func startScript(r *rig, interpreter, file string) *script {
	t := r.t
	handlers := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		r.handle(request.URL.RawQuery)
	}))
	t.Cleanup(handlers.Close)
	options := kit.Must[[]byte](t)(json.Marshal(map[string]any{
		"url":         "redis://" + r.client.Options().Addr,
		"handler":     handlers.URL,
		"slots":       slots,
		"flowJobs":    r.flowJobs,
		"mixed":       r.mixed,
		"resultBytes": r.resultBytes,
	}))
	s := &script{rig: r, command: []string{interpreter, file, string(options)}}
	producer := exec.Command(interpreter, file, string(options), "add")
	producer.Stderr = logOnFailure(t, "the producer")
	s.jobs = kit.Must[io.WriteCloser](t)(producer.StdinPipe())
	s.answers = bufio.NewScanner(kit.Must[io.ReadCloser](t)(producer.StdoutPipe()))
	s.answers.Buffer(nil, 1<<20) // an error can quote the job
	s.producer = suite.Start(t, producer)
	t.Cleanup(s.producer.Kill)
	return s
}

// add ends a producer that waits too long, because libraries retry for ever. No job follows then.
func (s *script) add(first int, payload string) answer {
	timeout := time.AfterFunc(maxDowntime, s.producer.Kill)
	_, err := fmt.Fprintln(s.jobs, first, payload)
	answered := err == nil && s.answers.Scan()
	if !timeout.Stop() {
		return uncertain
	}
	if !answered {
		s.t.Fatal("the producer has ended")
	}
	return answerOf(s.answers.Text())
}

func (s *script) startWorkers() {
	s.stopWorkers = supervise(s.t, &s.workerExits, slices.Concat(s.command, []string{"work"})...)
}

func sum(lengths ...*redis.IntCmd) (total int, err error) {
	for _, length := range lengths {
		if length.Err() != nil {
			return 0, length.Err()
		}
		total += int(length.Val())
	}
	return total, nil
}

type bullMQ struct{ *script }

func newBullMQ(r *rig) application {
	return bullMQ{startScript(r, kit.NeedNodeClients(r.t), "../node/account.js")}
}

// backlog leaves out parents that wait for children, because they wait for ever if all are lost.
func (b bullMQ) backlog() (int, error) {
	ctx := b.t.Context()
	const all = `return redis.call('LLEN', KEYS[1]) + redis.call('LLEN', KEYS[2]) +
		redis.call('ZCARD', KEYS[3]) + redis.call('ZCARD', KEYS[4])`
	keys := []string{"bull:jobs:wait", "bull:jobs:active", "bull:jobs:delayed", "bull:jobs:prioritized"}
	return b.client.Eval(ctx, all, keys).Int()
}

func (b bullMQ) remains() (failed map[int]bool, history int) {
	ctx := b.t.Context()
	number := kit.Must[int](b.t)
	failed = map[int]bool{}
	for _, id := range kit.Must[[]string](b.t)(b.client.ZRange(ctx, "bull:jobs:failed", 0, -1).Result()) {
		failed[number(b.client.HGet(ctx, "bull:jobs:"+id, "name").Int())] = true
	}
	return failed, number(sum(b.client.ZCard(ctx, "bull:jobs:completed")))
}

type celery struct{ *script }

func newCelery(r *rig) application {
	if err := exec.Command(kit.DebianPython, "-c", "import celery, redis").Run(); err != nil {
		kit.Missing(r.t, "python3-celery is not installed")
	}
	return celery{startScript(r, kit.DebianPython, "../python/account.py")}
}

func (c celery) backlog() (int, error) {
	ctx := c.t.Context()
	return sum(c.client.LLen(ctx, "celery"), c.client.HLen(ctx, "unacked"))
}

// restartAround replaces a worker that may hang in its shutdown after an OOM. It also skips the hour
// after which the next worker restores prefetched jobs, so that those do not count as lost.
func (c celery) restartAround(giveRoom func()) {
	const expire = `redis.call('DEL', KEYS[2])
		return redis.call('ZUNIONSTORE', KEYS[1], 1, KEYS[1], 'WEIGHTS', 0)`
	c.stopWorkers()
	giveRoom()
	kit.Until(c.t, "the prefetched jobs are overdue", func() bool {
		return c.client.Eval(c.t.Context(), expire, []string{"unacked_index", "unacked_mutex"}).Err() == nil
	})
	c.startWorkers()
}

func (c celery) remains() (failed map[int]bool, history int) {
	const prefix = "celery-task-meta-"
	ctx := c.t.Context()
	failed = map[int]bool{}
	for _, key := range kit.Must[[]string](c.t)(c.client.Keys(ctx, prefix+"*").Result()) {
		var result struct{ Status string }
		text := kit.Must[[]byte](c.t)(c.client.Get(ctx, key).Bytes())
		kit.Equal(c.t, "error", json.Unmarshal(text, &result), nil)
		job := kit.Must[int](c.t)(strconv.Atoi(strings.TrimPrefix(key, prefix)))
		failed[job] = result.Status == "FAILURE"
		history += oneIf(result.Status == "SUCCESS")
	}
	return failed, history
}

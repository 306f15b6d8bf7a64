//go:build linux

package packaging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// recording is a server whose clock jumps by minutes. It is scraped once a minute, and promtool
// evaluates the alerts on these values.
type recording struct {
	t       *testing.T
	client  *redis.Client
	address string
	minute  atomic.Int64
	series  map[string][]string // a value for each minute
	checks  string              // items of promql_expr_test
}

func startRecording(t *testing.T) *recording {
	needsParser(t, "promtool")
	t.Parallel()
	r := &recording{t: t, address: freeAddress(t), series: map[string][]string{}}
	start := time.Now()
	clock := func() time.Time { return start.Add(time.Duration(r.minute.Load()) * time.Minute) }
	s := inprocess.Start(t, server.Options{Clock: clock}, "appendonly no", "http-port "+strings.Split(r.address, ":")[1])
	r.client = redis.NewClient(&redis.Options{Network: "unix", Addr: s.Socket, ReadTimeout: patience})
	t.Cleanup(func() { _ = r.client.Close() })
	r.do(1, "XPOLICY SET jumps MATCH * VISIBILITY 2h CONSUMERTTL 2h") // workers do not see the clock jump
	return r
}

func (r *recording) do(times int, command string) {
	r.t.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	for range times {
		if err := r.client.Do(r.t.Context(), args...).Err(); err != nil {
			r.t.Fatalf("%s: %v", command, err)
		}
	}
}

// work runs a worker until stop is called, or the test ends.
func (r *recording) work(stream string, handle func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		handler := func(context.Context, *queue.Message) error { return handle(ctx) }
		err := queue.New(r.client, stream).Work(ctx, "g", handler, queue.Logger(slog.New(slog.DiscardHandler)))
		if ctx.Err() == nil {
			r.t.Errorf("the worker of %s has ended: %v", stream, err)
		}
	}()
	stop = func() {
		cancel()
		<-done
	}
	r.t.Cleanup(stop)
	return stop
}

func (r *recording) scrape() string {
	reply, err := http.Get("http://" + r.address + "/metrics")
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = reply.Body.Close() }()
	text, err := io.ReadAll(reply.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// await waits until the worker of a stream has taken all jobs, and still holds so many.
func (r *recording) await(stream string, held int) {
	labels := fmt.Sprintf(`_entries{db="0",group="g",stream=%q} `, stream)
	until(r.t, "the worker of "+stream+" rests", func() bool {
		text := r.scrape()
		return strings.Contains(text, "ready"+labels+"0\n") && strings.Contains(text, fmt.Sprint("held", labels, held, "\n"))
	})
}

// pass records a scrape for each of the next minutes.
func (r *recording) pass(minutes int) {
	for range minutes {
		for name, values := range r.series {
			r.series[name] = append(values, "stale")
		}
		now := int(r.minute.Load())
		for line := range strings.Lines(r.scrape()) {
			if !strings.HasPrefix(line, "streamd_") || strings.Contains(line, "_bucket{") {
				continue
			}
			blank := strings.LastIndexByte(line, ' ')
			name := line[:blank]
			if r.series[name] == nil {
				r.series[name] = strings.Fields(strings.Repeat("_ ", now+1))
			}
			r.series[name][now] = strings.TrimSpace(line[blank:])
		}
		r.minute.Add(1)
	}
}

// expect notes which of the alerts about lost and stuck work must fire at the last scrape. The name
// of a stream may follow that of an alert.
func (r *recording) expect(alerts ...string) {
	const query = `count by (alertname, stream) (ALERTS{alertstate="firing",` +
		`alertname=~"Streamd(JobRunsLong|DeliveriesFail|TrimmedUnread|ScheduleMissed|ResultsLost)"})`
	var samples []string
	for _, alert := range alerts {
		labels := strings.Replace(alert, " ", `",stream="`, 1)
		samples = append(samples, fmt.Sprintf(`{labels: '{alertname="Streamd%s"}', value: 1}`, labels))
	}
	r.checks += fmt.Sprintf("  - {eval_time: %dm, expr: %q, exp_samples: [%s]}\n", r.minute.Load()-1, query, strings.Join(samples, ", "))
}

// evaluate lets promtool check what expect has noted.
func (r *recording) evaluate() {
	var b strings.Builder
	b.WriteString("rule_files: [alerts.yml]\ntests:\n- interval: 1m\n  promql_expr_test:\n" + r.checks + "  input_series:\n")
	for series, values := range r.series {
		name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
		_, _ = fmt.Fprintf(&b, "  - {series: %q, values: %q}\n", name+`{job="streamd",instance="a",`+labels+"}", strings.Join(values, " "))
	}
	path := filepath.Join(r.t.TempDir(), "scene.yml")
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		r.t.Fatal(err)
	}
	must(r.t, "cp", "../../packaging/monitoring/alerts.yml", filepath.Dir(path))
	must(r.t, "promtool", "test", "rules", path)
}

func TestAlertForAHandlerThatHangs(t *testing.T) {
	r := startRecording(t)
	stop := r.work("jobs", func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	})
	r.do(1, "XADD jobs * n 1")
	r.await("jobs", 1)
	r.pass(11)
	r.expect()
	r.pass(50)
	until(t, "a heartbeat resets the idle time", func() bool {
		held := r.client.XPendingExt(t.Context(), &redis.XPendingExtArgs{Stream: "jobs", Group: "g", Start: "-", End: "+", Count: 1}).Val()
		return len(held) == 1 && held[0].Idle == 0
	})
	r.pass(1)
	r.expect("JobRunsLong jobs")
	stop()
	r.pass(1)
	r.expect()
	r.evaluate()
}

func TestAlertForAWorkerThatFails(t *testing.T) {
	r := startRecording(t)
	var outcome atomic.Pointer[error]
	r.work("jobs", func(context.Context) error { return *outcome.Load() })
	run := func(minutes, jobs int, err error) {
		outcome.Store(&err)
		r.do(jobs, "XADD jobs * n 1")
		for range minutes {
			r.do(2, "XADD jobs * n 1")
			r.await("jobs", 0)
			r.pass(1)
		}
	}
	run(17, 20, queue.Later(time.Hour))
	r.expect()
	run(1, 100, nil)
	run(15, 20, errors.New("no database"))
	r.expect()
	run(1, 0, errors.New("no database"))
	r.expect("DeliveriesFail")
	run(1, 100, nil)
	r.expect()
	r.evaluate()
}

func TestAlertForJobsThatVanish(t *testing.T) {
	r := startRecording(t)
	stop := r.work("jobs", func(context.Context) error { return nil })
	for range 3 {
		r.do(50, "XADD jobs MAXLEN 50 * n 1")
		r.do(50, "XADD log MAXLEN 5 * n 1")
		r.await("jobs", 0)
		r.pass(1)
	}
	r.expect()
	stop()
	r.do(400, "XADD jobs MAXLEN 50 * n 1")
	r.pass(1)
	r.expect("TrimmedUnread")
	r.evaluate()
}

func TestAlertsForAStreamBehindManyBacklogs(t *testing.T) {
	r := startRecording(t)
	for i := range 150 {
		r.do(2, fmt.Sprint("XADD backlog", i, " * n 1"))
		r.do(1, fmt.Sprint("XGROUP CREATE backlog", i, " g 0"))
	}
	r.do(1, "XGROUP CREATE jobs g 0 MKSTREAM")
	r.work("jobs", func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	})
	r.do(1, "XSCHEDULE SET jobs report EVERY 1m OVERLAP no * n 1")
	r.do(1, "XTOTAL SET jobs n WINDOW 1m TO text")
	r.do(1, "SET text a")
	run := func(minutes int) {
		for range minutes {
			r.do(1, "XLEN jobs") // does the work that is due
			r.pass(1)
		}
	}
	run(1)
	r.expect()
	run(3)
	r.expect("ScheduleMissed", "ResultsLost")
	r.do(1, "CONFIG SET metrics-streams 200")
	run(2)
	r.expect("ScheduleMissed jobs", "ResultsLost")
	r.evaluate()
}

// A worker whose user is deleted leaves its consumer behind, as a killed one does.
func TestTroubleOfADeadWorker(t *testing.T) {
	r := startRecording(t)
	r.do(1, "ACL SETUSER doomed on >secret ~* +@all")
	doomed := redis.NewClient(&redis.Options{Network: "unix", Addr: r.client.Options().Addr, Username: "doomed", Password: "secret"})
	defer func() { _ = doomed.Close() }()
	r.do(2, "XADD jobs * n 1")
	err := queue.New(doomed, "jobs").Work(t.Context(), "g", func(ctx context.Context, _ *queue.Message) error {
		return r.client.ACLDelUser(ctx, "doomed").Err()
	}, queue.Logger(slog.New(slog.DiscardHandler)))
	r.minute.Add(6)
	row := func() string { return fmt.Sprint(r.client.Do(t.Context(), "XQUEUES").Val()) }
	if got := row(); err == nil || !strings.Contains(got, "consumers:1 ") || !strings.Contains(got, "troubles:no-consumers,late") {
		t.Fatalf("the worker ended with %v, and the queue is %s", err, got)
	}
	r.work("jobs", func(context.Context) error { return nil })
	until(t, "a new worker ends the trouble", func() bool { return !strings.Contains(row(), "no-consumers") })
}

package workers

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const outboxDir = "../../../examples/outbox"

// outboxShop is an application with one connection. Each line of its input is SQL, or "order STREAM
// ID", which writes an order and its job. It prints "ok" after each line.
const outboxShop = `
import os, sys
from dataclasses import dataclass
import psycopg
from streamd import Job
sys.path.append(sys.argv[1])
from outbox import add_job

@dataclass
class Order:
    id: int
    note: str = "ü\0"

with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
    for line in sys.stdin:
        if line.startswith("order "):
            _, stream, id = line.split()
            add_job(db, stream, Job("bill", Order), Order(int(id)))
            db.execute("INSERT INTO orders VALUES (%s, %s)", [int(id), stream])
        else:
            db.execute(line)
        print("ok", flush=True)
`

// outboxRig has both servers of the example. Each scene has a stream of its own.
type outboxRig struct {
	t       *testing.T
	python  string
	db      *postgres
	streamd *kit.Process
	stream  string
}

// TestOutbox checks that a job of examples/outbox exists if and only if its transaction committed.
func TestOutbox(t *testing.T) {
	suite.VeryLong(t, "it needs PostgreSQL and psycopg")
	t.Parallel()
	shared := outboxRig{
		python:  kit.NeedAppsPython(t, "psycopg"),
		db:      startPostgres(t),
		streamd: kit.StartTCP(t, kit.Binary, "--appendfsync", "always", "--stream-idmp-duration", "3600"),
	}
	shared.db.Query("CREATE TABLE orders (id int, stream text)")
	for _, scene := range []struct {
		name string
		run  func(*outboxRig)
	}{
		{"transactions", (*outboxRig).transactions},
		{"killed-before-commit", (*outboxRig).killedBeforeCommit},
		{"twice", (*outboxRig).twice},
		{"frozen", (*outboxRig).frozen},
		{"new-table", (*outboxRig).newTable},
		{"refused", (*outboxRig).refused},
		{"outages", (*outboxRig).outages},
		{"many-kills", (*outboxRig).manyKills},
	} {
		t.Run(scene.name, func(t *testing.T) {
			r := shared
			r.t = t
			r.stream = scene.name
			r.createTable()
			scene.run(&r)
		})
	}
}

func (r *outboxRig) createTable() {
	r.db.Query("DROP TABLE IF EXISTS outbox;\n" + kit.ReadText(r.t, outboxDir+"/outbox.sql"))
}

// start runs Python until the scene ends, and returns the process with its standard input.
func (r *outboxRig) start(args ...string) (*suite.Process, io.Writer) {
	cmd := kit.Command(r.t, r.python, args...)
	cmd.Env = append(cmd.Env, kit.LibraryEnv(kit.NewNodeModules)...)
	cmd.Env = append(cmd.Env, "DATABASE_URL="+r.db.URL, "STREAMD_URL=redis://"+r.streamd.Addr)
	input := kit.Must[io.WriteCloser](r.t)(cmd.StdinPipe())
	p := suite.Start(r.t, cmd)
	r.t.Cleanup(p.Kill)
	return p, input
}

func (r *outboxRig) relay() *suite.Process {
	p, _ := r.start(outboxDir + "/relay.py")
	return p
}

// shop starts an outboxShop. The function sends it lines, and waits until they are done.
func (r *outboxRig) shop() func(lines ...string) {
	p, input := r.start("-c", outboxShop, outboxDir)
	sent := 0
	return func(lines ...string) {
		r.t.Helper()
		sent += len(lines)
		kit.Must[int](r.t)(io.WriteString(input, strings.Join(lines, "\n")+"\n"))
		p.Until(lines[0], func() bool { return strings.Count(p.Log.String(), "ok\n") == sent })
	}
}

func (r *outboxRig) order(id int) string { return fmt.Sprint("order ", r.stream, " ", id) }

func (r *outboxRig) until(sql, want string) {
	r.t.Helper()
	kit.Until(r.t, sql, func() bool { return r.db.Query(sql) == want })
}

// jobs returns the ids of the orders whose jobs the stream has, in the stream's order.
func (r *outboxRig) jobs() (ids []int) {
	r.t.Helper()
	client := kit.NewClient(r.t, r.streamd.Dial())
	defer func() { _ = client.Conn.Close() }()
	for _, entry := range client.Do("XRANGE", r.stream, "-", "+").Elems {
		var order struct {
			ID   int
			Note string
		}
		fields := entry.Elems[1]
		err := json.Unmarshal(kit.InfoValue(fields, "data").Text, &order)
		if err != nil || string(kit.InfoValue(fields, "job").Text) != "bill" || order.Note != "ü\x00" {
			r.t.Fatalf("the entry %v is not the job: %v", entry, err)
		}
		ids = append(ids, order.ID)
	}
	return ids
}

// wantJobs waits until the outbox has no committed job for the stream, and checks the stream.
func (r *outboxRig) wantJobs(ids ...int) {
	r.t.Helper()
	r.until("SELECT count(*) FROM outbox WHERE stream = '"+r.stream+"'", "0")
	kit.Equal(r.t, "jobs", fmt.Sprint(r.jobs()), fmt.Sprint(ids))
}

// wantJobForEachOrder waits for an empty outbox, and compares the stream with the table of orders.
func (r *outboxRig) wantJobForEachOrder(orders int) {
	r.t.Helper()
	r.until("SELECT count(*) FROM outbox", "0")
	want := strings.Fields(r.db.Query("SELECT id FROM orders WHERE stream = '" + r.stream + "' ORDER BY id"))
	kit.Equal(r.t, "orders", len(want), orders)
	kit.Equal(r.t, "jobs", fmt.Sprint(slices.Sorted(slices.Values(r.jobs()))), fmt.Sprint(want))
}

func (r *outboxRig) transactions() {
	relay, slow, quick := r.relay(), r.shop(), r.shop()
	slow("BEGIN", r.order(1))
	quick("BEGIN", r.order(2), "ROLLBACK")
	quick("BEGIN", r.order(3), "SAVEPOINT s", r.order(4), "ROLLBACK TO s", r.order(5), "COMMIT")
	r.wantJobs(3, 5)
	slow("COMMIT")
	r.wantJobs(3, 5, 1)

	careless, input := r.start("-c", outboxShop, outboxDir)
	kit.Must[int](r.t)(fmt.Fprintln(input, r.order(6)))
	kit.Until(r.t, "the refusal", func() bool { return strings.Contains(careless.Log.String(), "needs a transaction") })
	r.wantJobs(3, 5, 1)
	kit.Equal(r.t, "exit code", relay.Stop(syscall.SIGTERM), 0)
}

// signalAfterAdd commits the orders 1 and 2, and signals a relay that has added the first job. The
// table's lock lets the relay take rows, but not delete them.
func (r *outboxRig) signalAfterAdd(signal syscall.Signal) *suite.Process {
	shop := r.shop()
	shop("BEGIN", r.order(1), r.order(2), "COMMIT", "BEGIN", "LOCK outbox IN SHARE MODE")
	relay := r.relay()
	r.until("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE 'DELETE%'", "1")
	kit.Equal(r.t, "signal", relay.Process.Signal(signal), nil)
	shop("COMMIT")
	kit.Equal(r.t, "jobs at the signal", fmt.Sprint(r.jobs()), "[1]")
	kit.Equal(r.t, "rows at the signal", r.db.Query("SELECT count(*) FROM outbox"), "2")
	return relay
}

func (r *outboxRig) killedBeforeCommit() {
	r.signalAfterAdd(syscall.SIGKILL)
	r.streamd.Restart()
	r.relay()
	r.wantJobs(1, 2)
}

// twice starts the next relay after IDMP-DURATION.
func (r *outboxRig) twice() {
	r.streamd.Eventually("+OK", "XGROUP", "CREATE", r.stream, "billing", "0", "MKSTREAM")
	r.streamd.Eventually("+OK", "XCFGSET", r.stream, "IDMP-DURATION", "1")
	r.signalAfterAdd(syscall.SIGKILL)
	client := kit.NewClient(r.t, r.streamd.Dial())
	kit.Until(r.t, "the key is forgotten", func() bool {
		return kit.InfoNumber(client.Do("XINFO", "STREAM", r.stream), "iids-tracked") == 0
	})
	r.relay()
	r.wantJobs(1, 1, 2)
}

// frozen lets a second relay take the rows of a stopped one, which then continues.
func (r *outboxRig) frozen() {
	relay := r.signalAfterAdd(syscall.SIGSTOP)
	r.relay()
	r.wantJobs(1, 2)
	kit.Equal(r.t, "signal", relay.Process.Signal(syscall.SIGCONT), nil)
	relay.Until("it notices", func() bool { return strings.Contains(relay.Log.String(), "PostgreSQL has failed") })
	r.wantJobs(1, 2)
}

// newTable checks that streamd does not take the rows of a new table for those of the old one.
func (r *outboxRig) newTable() {
	shop := r.shop()
	r.relay()
	shop("BEGIN", r.order(1), "COMMIT")
	r.wantJobs(1)
	r.createTable()
	shop("BEGIN", r.order(2), "COMMIT")
	r.wantJobs(1, 2)
}

// refused puts more than a batch of rows that cannot be added before a good one.
func (r *outboxRig) refused() {
	r.streamd.Eventually("+OK", "SET", "text", "no stream")
	shop := r.shop()
	shop(`INSERT INTO outbox (stream, fields) VALUES ('', '{"a": "b"}'), ('empty', '{}'), ('nested', '{"a": {}}')`)
	shop(slices.Concat([]string{"BEGIN"}, slices.Repeat([]string{"order text 0"}, 150), []string{r.order(1), "COMMIT"})...)
	r.relay()
	r.wantJobs(1)
	r.until("SELECT count(error), count(*) FILTER (WHERE error LIKE 'WRONGTYPE%') FROM outbox", "153|150")

	r.streamd.Eventually(":1", "DEL", "text")
	r.db.Query("UPDATE outbox SET due = now()")
	r.until("SELECT count(*) FROM outbox", "3")
	r.streamd.Eventually(":150", "XLEN", "text")
}

// outages stops each server until the relay has noticed.
func (r *outboxRig) outages() {
	relay := r.relay()
	r.streamd.Kill()
	r.shop()("BEGIN", r.order(1), r.order(2), "COMMIT")
	relay.Until("the add fails", func() bool { return strings.Contains(relay.Log.String(), "nothing was added") })
	r.streamd.Restart()
	r.wantJobForEachOrder(2)

	r.shop()("BEGIN", r.order(3))
	r.db.Stop()
	relay.Until("it connects in vain", func() bool { return strings.Count(relay.Log.String(), "PostgreSQL has failed") > 1 })
	r.db.Start()
	r.shop()("BEGIN", r.order(4), "COMMIT")
	r.wantJobForEachOrder(3)
}

// manyKills runs three relays, and kills one of them whenever a burst of jobs begins to arrive.
func (r *outboxRig) manyKills() {
	const bursts, transactions = 12, 300
	relays := []*suite.Process{r.relay(), r.relay(), r.relay()}
	shop, client := r.shop(), kit.NewClient(r.t, r.streamd.Dial())
	for burst := range bursts {
		var lines []string
		for i := range transactions {
			lines = append(lines, "BEGIN", r.order(burst*transactions+i), []string{"COMMIT", "COMMIT", "ROLLBACK"}[i%3])
		}
		shop(lines...)
		kit.Until(r.t, "the burst", func() bool {
			return kit.MustInt(r.t, client.Do("XLEN", r.stream)) > int64(burst*transactions*2/3)
		})
		relays[burst%len(relays)].Kill()
		relays[burst%len(relays)] = r.relay()
		if burst == bursts/2 {
			r.streamd.Restart()
			client = kit.NewClient(r.t, r.streamd.Dial())
		}
	}
	r.wantJobForEachOrder(bursts * transactions * 2 / 3)
	for _, relay := range relays {
		kit.Equal(r.t, "a relay has crashed", strings.Contains(relay.Log.String(), "Traceback"), false)
	}
	r.t.Log("repeated adds:", kit.InfoNumber(client.Do("XINFO", "STREAM", r.stream), "iids-duplicates"))
}

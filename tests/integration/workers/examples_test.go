package workers

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const (
	exampleOrders   = 300
	examplePassword = "secret"
)

// TestExamples runs the producers and workers of examples/ while the server, or the leader of a cluster, is killed and started again. The policy
// is that of their README, with a shorter VISIBILITY.
func TestExamples(t *testing.T) {
	suite.Long(t, "it builds the examples")
	t.Parallel()
	program := filepath.Join(t.TempDir(), "example")
	if out, err := exec.Command("go", "build", "-C", "../../../examples/go", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	single := kit.StartTCP(t, kit.Binary, "--requirepass", examplePassword)
	single.Password = examplePassword
	c := kit.StartNodes(t, kit.Binary, "--requirepass", examplePassword)
	var addrs []string
	for _, p := range c.Nodes {
		p.Password = examplePassword
		addrs = append(addrs, p.Addr)
	}
	c.Whole()
	for _, p := range []*kit.Process{single, c.Leader()} {
		p.Eventually("+OK", "XPOLICY", "SET", "orders", "MATCH", "orders*", "VISIBILITY", "1s", "MAXDELIVER", "5", "MAXAGE", "1d")
		p.Eventually("+OK", "XTOTAL", "SET", "orders", "per-minute", "WINDOW", "100ms", "BY", "region", "SUM", "amount")
	}
	done := 0
	for _, language := range []struct {
		name  string
		there func(t testing.TB)
		words func(name string) []string // the command that runs an example
	}{
		{"go", func(testing.TB) {}, func(name string) []string { return []string{program, name} }},
		{"python", kit.NeedPythonLibrary, func(name string) []string {
			return []string{kit.DebianPython, "../../../examples/python/" + name + ".py"}
		}},
		{"node", kit.NeedNodeLibrary, func(name string) []string { return []string{"node", "../../../examples/node/" + name + ".js"} }},
	} {
		t.Run(language.name, func(t *testing.T) {
			language.there(t)
			done += exampleOrders + 1 // which is delivered later
			f := exampleFlow{t: t, words: language.words, done: done}
			f.run(single.Addr, func() *kit.Process { return single }, func() { single.Restart() })
			f.run(strings.Join(addrs, ","), c.Leader, func() { c.Leader().Restart(); c.Whole() })
			f.wrongOrder()
		})
	}
}

// exampleFlow is a producer and a worker in one language.
type exampleFlow struct {
	t     *testing.T
	words func(name string) []string
	done  int // orders in the stream, or to be delivered later, when it has ended
}

func (f *exampleFlow) start(addrs string, words ...string) (*suite.Process, *suite.Log) {
	f.t.Helper()
	cmd := kit.Command(f.t, words[0], words[1:]...)
	cmd.Env = append(cmd.Env, kit.LibraryEnv(kit.NewNodeModules)...)
	cmd.Env = append(cmd.Env, "EXAMPLE_ADDR="+addrs, "EXAMPLE_PASSWORD="+examplePassword)
	p := suite.Start(f.t, cmd)
	return p, p.Log
}

// run has all orders added once and billed. The worker is killed as well: what it had in hand goes to the next, which has another name.
func (f *exampleFlow) run(addrs string, leader func() *kit.Process, restart func()) {
	f.t.Helper()
	worker, _ := f.start(addrs, f.words("work")...)
	producer, added := f.start(addrs, append(f.words("produce"), fmt.Sprint(exampleOrders))...)
	kit.Until(f.t, "the first orders", func() bool { return strings.Count(added.String(), "added ") > exampleOrders/10 })
	restart()
	if err := producer.Wait(); err != nil {
		f.t.Fatalf("the producer: %v\n%s", err, added)
	}
	worker.Kill()
	worker, billed := f.start(addrs, f.words("work")...)
	defer func() {
		worker.Kill()
		if f.t.Failed() {
			f.t.Logf("the producer:\n%s\nthe worker:\n%s", added, billed)
		}
	}()
	kit.Until(f.t, "all orders billed", func() bool {
		client := kit.NewClient(f.t, leader().Dial())
		defer func() { _ = client.Conn.Close() }()
		group, _, _ := strings.Cut(client.Do("XINFO", "GROUPS", "orders").String(), `"invoicing"`)
		added, _ := client.Do("XLEN", "orders").Int()
		return int(added)+len(client.Do("XDELAYED", "orders").Elems) == f.done &&
			strings.Contains(group, `"pending", :0`) && strings.Contains(group, `"lag", :0`)
	})
	f.invoices(addrs, leader)
	f.sales(addrs)
	f.parcels(addrs, leader())
}

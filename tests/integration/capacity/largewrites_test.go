package capacity

import (
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// largeWrite is a way to add much data at once.
type largeWrite struct {
	name     string
	clients  int
	commands [][]string
}

// largeWrites returns writes that add so many bytes to the key "big".
func largeWrites(bytes int) []largeWrite {
	value := strings.Repeat("v", bytes)
	part := kit.Words("XADD", "big", "*", "f", value[:bytes/100])
	multi, push := [][]string{{"MULTI"}}, kit.Words("RPUSH", "big")
	for range 100 {
		multi = append(multi, part)
	}
	for range bytes / 1100 {
		push = append(push, value[:1000])
	}
	return []largeWrite{
		{"XADD", 1, [][]string{{"XADD", "big", "*", "f", value}}},
		{"SET", 1, [][]string{{"SET", "big", value}}},
		{"RPUSH", 1, [][]string{push}},
		{"SETRANGE", 1, [][]string{{"SETRANGE", "big", strconv.Itoa(2 * bytes), "v"}}},
		{"MULTI", 1, append(multi, kit.Words("EXEC"))},
		{"EVAL", 1, [][]string{{"EVAL", "return redis.call('XADD', KEYS[1], '*', 'f', ARGV[1])", "1", "big", value[:bytes/5*2]}}},
		{"twenty", 20, [][]string{{"XADD", "big", "*", "f", value[:bytes/8]}}},
	}
}

// send reports whether all clients were served. Only a lack of memory may refuse one.
func (w largeWrite) send(t *testing.T, p *kit.Process) bool {
	heads, errs := make([]string, w.clients), make([]error, w.clients)
	var wg sync.WaitGroup
	for i := range heads {
		conn := p.Dial()
		wg.Go(func() { heads[i], errs[i] = exchange(conn, w.commands, math.MaxInt) })
	}
	wg.Wait()
	served := true
	for i, head := range heads {
		if errs[i] != nil {
			t.Fatalf("%s: %v", w.name, errs[i])
		}
		refused := head[0] == '-'
		served = served && !refused
		expected := func(text string) bool { return strings.Contains(head, text) }
		if refused && !expected("OOM") && !expected("memory") && !expected("EXECABORT") && !expected("too many writes") {
			t.Fatalf("%s: %s", w.name, head)
		}
	}
	return served
}

// TestLargeWritesEndNoNode sends large writes while the data grows. They may be refused, but every
// node must stay alive.
func TestLargeWritesEndNoNode(t *testing.T) {
	suite.VeryLong(t, "fills real memory")
	const stepMiB = 34
	for name, tt := range map[string]struct {
		cluster                       bool
		largeNodes, writeMiB, dataMiB int
	}{
		"server":         {false, 0, 60, 170},
		"equal nodes":    {true, 0, 31, 170},
		"large leader":   {true, 1, 31, 170},
		"small follower": {true, 2, 31, 238},
	} {
		t.Run(name, func(t *testing.T) {
			l := memoryLimit{bytes: 256 << 20, cgroup: true, cluster: tt.cluster}
			nodes, m := l.startQueue(t, nodeLoad{LargeNodes: tt.largeNodes})
			m.mayLackMemory = true // a snapshot may retain what is deleted
			writes := largeWrites(tt.writeMiB << 20)
			for dataMiB := 0; dataMiB < tt.dataMiB; dataMiB += stepMiB {
				var served []string
				for _, w := range writes {
					leader := m.leader()
					if w.send(t, leader) {
						served = append(served, w.name)
					} else if dataMiB == 0 && w.clients == 1 {
						t.Errorf("an empty server refuses %s", w.name)
					}
					m.Client = leader.Client()
					m.mustRun("DEL big")
					kit.Until(t, "small writes work", func() bool { return m.run("SET small v").Err() == nil })
					if dataMiB == 0 { // the server is empty only once no snapshot retains the value
						kit.Until(t, "the snapshot ends", func() bool { return m.Number("persistence", "aof_rewrite_in_progress") == 0 })
					}
				}
				t.Logf("beside %d MiB: %v", dataMiB, served)
				addMegabytes(m.leaderClient, stepMiB, "XADD jobs * f")
			}
			m.check(nodes, "all writes")
			m.mustRun("DEL jobs")
			for _, p := range nodes {
				m.awaitReplica(p)
			}
		})
	}
}

package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// wantTrouble checks the line of status about queues, and that --check passes.
func (s definedServer) wantTrouble(want string, flags ...string) {
	s.t.Helper()
	code, out, stderr := streamd(append([]string{"status", "--check", "--timeout=0", "--addr", s.Addr}, flags...)...)
	_, line, _ := strings.Cut(oneBlank(out), "\ntrouble ")
	line, _, _ = strings.Cut(line, ": see `streamd queues`\n")
	if code != 0 || line != want {
		s.t.Errorf("want %q: exit code %d\n%s%s", want, code, out, stderr)
	}
}

func TestStatusCountsQueuesInTrouble(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE idle g 0 MKSTREAM", "XADD capped MAXLEN 1 1500000000000 f v",
		"ACL SETUSER info on >p +info", "ACL SETUSER some on >p +info +xqueues +select %R~hung")
	runJob := func(key string, age time.Duration) {
		s.send(fmt.Sprintf("XADD %s %d f v", key, time.Now().Add(-age).UnixMilli()),
			"XGROUP CREATE "+key+" g 0", "XREADGROUP GROUP g w STREAMS "+key+" >")
	}
	runJob("long", 10*time.Minute)
	s.wantTrouble("")

	runJob("hung", 2*time.Hour)
	keys, err := s.Do("XPARTITIONS", "orders", "2")
	if err != nil {
		t.Fatal(err)
	}
	paused, late := string(keys.Elems[0].Text), string(keys.Elems[1].Text)
	s.send("XADD long * f v", "SELECT 3", "XGROUP CREATE "+paused+" g 0 MKSTREAM PAUSED yes",
		"XADD "+late+" 1500000000000 f v", "XGROUP CREATE "+late+" g 0")
	s.wantTrouble("3 queues need a look")
	s.wantTrouble("1 queue needs a look", "--user=some", "--password=p")
	s.wantTrouble("", "--user=info", "--password=p")
	if _, table, _ := streamd("queues", "--addr", s.Addr); !strings.Contains(table, " no-consumers,late,paused\n") {
		t.Error(table)
	}

	s.send("SELECT 4")
	for i := range 110 {
		s.send(fmt.Sprintf("XGROUP CREATE many g%d 0 MKSTREAM PAUSED yes", i))
	}
	s.wantTrouble("at least 103 queues need a look")
}

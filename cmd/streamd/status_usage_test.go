package main

import (
	"fmt"
	"strings"
	"testing"
)

// TestStatusNamesWhatFillsTheMemory fills a server in each way, and follows the advice. # stands for
// each of a hundred numbers.
func TestStatusNamesWhatFillsTheMemory(t *testing.T) {
	const (
		queue = "XGROUP CREATE q g 0 MKSTREAM RETRY yes;XCFGSET q KEEP 0;"
		add   = "XADD q 1-# f VALUE;"
		work  = "XREADGROUP GROUP g c NOACK STREAMS q >;"
		more  = "CONFIG SET maxmemory 9mb;"
	)
	for finding, c := range map[string]struct{ fill, advice, cure string }{
		"a group without workers": {queue + "XGROUP CREATE q old 0;" + add + work, "XGROUP DESTROY", "XGROUP DESTROY q old"},
		"yet to finish":           {queue + work + add, "add workers", work},
		"dead letters take": {
			queue + add + "XREADGROUP GROUP g c STREAMS q >;XNACK q g FATAL IDS 1 1-#", "redrive", "XREDRIVE {q}:dead;" + work,
		},
		"streams without a group": {add, "MAXLEN", "XCFGSET q MAXLEN 10"},
		"delayed messages":        {"XADD q DELAY 1d * f VALUE", "CONFIG SET maxmemory", more},
		"jobs of BullMQ":          {"HSET bull:q:# data VALUE", "stop the producers", more + "HSET bull:q:# data done"},
		"queues of Celery":        {"LPUSH celery VALUE", "stop the producers", more + "HSET unacked # x;RPOP celery 100"},
		"never evicted":           {"SET page:# VALUE EX 9999", "UNLINK", "UNLINK page:#"},
		"other keys take":         {"HSET h # VALUE", "--memkeys", "DEL h"},
	} {
		t.Run(finding, func(t *testing.T) {
			t.Parallel()
			s := newDefinedServer(t)
			s.sendEach(c.fill + ";CONFIG SET maxmemory 4mb")
			s.awaitStatus(finding, true)
			_, out, _ := streamd("status", "--addr", s.Addr)
			if !strings.Contains(out, c.advice) || strings.Count(out, "take about") != 1 {
				t.Error(out)
			}
			s.sendEach(c.cure)
			s.awaitStatus("no findings", true)
			s.send("SET k v")
		})
	}
}

func (s definedServer) sendEach(commands string) {
	for command := range strings.FieldsFuncSeq(commands, func(r rune) bool { return r == ';' }) {
		for i := range 100 {
			line := strings.NewReplacer("#", fmt.Sprint(i), "VALUE", strings.Repeat("v", 40_000)).Replace(command)
			s.send(line)
			if line == command {
				break
			}
		}
	}
}

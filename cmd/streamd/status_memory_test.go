package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// awaitStatus waits until the output of `status` has a text, or lacks it.
func (s definedServer) awaitStatus(text string, has bool) {
	s.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; <-time.After(20 * time.Millisecond) {
		_, out, stderr := streamd("status", "--addr", s.Addr)
		if out != "" && strings.Contains(out, text) == has {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%q is there: %v\n%s%s", text, !has, out, stderr)
		}
	}
}

// addLarge adds n entries of 64 KiB.
func (s definedServer) addLarge(key string, n int) {
	for range n {
		s.send("XADD " + key + " 1-* f " + strings.Repeat("v", 64<<10))
	}
}

func TestStatusNamesFinishedEntries(t *testing.T) {
	const finding = "finished entries take about 6 MiB"
	s := newDefinedServer(t, "CONFIG SET maxmemory 12mb", "XGROUP CREATE q g 0 MKSTREAM")
	s.addLarge("q", 100)
	s.awaitStatus(finding, false)
	s.send("XREADGROUP GROUP g c NOACK STREAMS q >")
	for _, retention := range []string{"KEEP forever", "KEEP 1d", "MAXLEN 1000"} {
		s.awaitStatus(finding, true)
		s.send("XPOLICY SET p MATCH q " + retention)
		s.awaitStatus(finding, false)
		s.send("XPOLICY DEL p")
	}
	s.send("XCFGSET q MAXLEN 1000", "CONFIG SET maxmemory 6mb")
	s.awaitStatus(finding, true)
	s.apply("streams: {q: {keep: 1d}}", 0, "made 1 change")
	s.awaitStatus("memory limit", false)
}

// TestStatusNamesSkippedEntries replaces a group by one at $, and follows the advice.
func TestStatusNamesSkippedEntries(t *testing.T) {
	const finding = "entries before the start of all groups take about 6 MiB"
	s := newDefinedServer(t, "XGROUP CREATE q old 0 MKSTREAM", "XCFGSET q KEEP 1d")
	s.addLarge("q", 100)
	s.send("XREADGROUP GROUP old c NOACK STREAMS q >", "XGROUP CREATE q new $", "XGROUP DESTROY q old")
	s.addLarge("q", 1)
	s.awaitStatus(finding, false)
	s.send("CONFIG SET maxmemory 6mb")
	s.awaitStatus(finding, true)
	s.awaitStatus("XTRIM key MINID id ACKED", true)
	_, out, _ := streamd("queues", "--finished", "--count", "10", "--addr", s.Addr)
	if !strings.Contains(out, "SKIPPED") || !strings.Contains(out, "6.3 MiB below 1-100") {
		t.Fatal(out)
	}
	s.send("XTRIM q MINID 1-100 ACKED")
	s.awaitStatus(finding, false)
	if v, err := s.Do("XLEN", "q"); err != nil || v.String() != ":1" {
		t.Errorf("XLEN answers %v, %v", v, err)
	}
}

func TestQueuesShowsEarlyDeletion(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM", "XCFGSET q KEEP 1d MAXLEN 1 OVERFLOW REJECT",
		"XADD q * f v", "XREADGROUP GROUP g c NOACK STREAMS q >", "XADD q * f v")
	if _, out, _ := streamd("queues", "--addr", s.Addr); !strings.Contains(out, "deleted-early") {
		t.Error(out)
	}
}

// TestAdviceFreesWaitingLetters tries each cure that `status` names.
func TestAdviceFreesWaitingLetters(t *testing.T) {
	const finding = "dead letters wait in their groups"
	for advice, commands := range map[string][]string{
		"add memory":      {"CONFIG SET maxmemory 100mb"},
		"drain":           {"XREADGROUP GROUP g c NOACK STREAMS other >"},
		"XTRIM":           {"XTRIM {q}:dead MAXLEN 0 ACKED"},
		"XREDRIVE":        {"XREDRIVE {q}:dead"},
		"MAXDELIVER":      {"XGROUP CFGSET q g MAXDELIVER 5"},
		"XACKDEL":         {"XGROUP DUE q g", "XACKDEL q g ACKED IDS 1 1-40"},
		"streamd redrive": nil,
	} {
		t.Run(advice, func(t *testing.T) {
			t.Parallel()
			s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM VISIBILITY 1h MAXDELIVER 1",
				"XGROUP CREATE other g 0 MKSTREAM", "XCFGSET other KEEP 0")
			s.addLarge("other", 60)
			s.addLarge("q", 41)
			s.send("XREADGROUP GROUP g c STREAMS q >")
			for i := range 40 {
				s.send(fmt.Sprint("XNACK q g FAIL IDS 1 1-", i))
			}
			info, err := s.Info("memory")
			if err != nil {
				t.Fatal(err)
			}
			s.send(fmt.Sprint("CONFIG SET maxmemory ", info.Int("used_memory")-1000), "XNACK q g FAIL IDS 1 1-40")
			s.awaitStatus(finding+", because memory is short: 1", true)
			s.awaitStatus(advice, true)
			s.send(commands...)
			if commands == nil {
				streamd("redrive", "q", "--addr", s.Addr)
			}
			s.awaitStatus(finding, false)
		})
	}
	s := newDefinedServer(t, "XADD q 1 f v", "XGROUP CREATE q g 0 RETRY yes", "SET {q}:dead text",
		"XREADGROUP GROUP g c STREAMS q >", "XNACK q g FATAL IDS 1 1")
	s.awaitStatus(finding+", because their DLQ cannot take them: 1", true)
	s.send("XGROUP CFGSET q g DLQ other")
	s.awaitStatus(finding, false)
}

// TestAdviceSparesOtherGroups sends each deletion that the finding dead-letters prints.
func TestAdviceSparesOtherGroups(t *testing.T) {
	const finding = "dead letters wait in their groups"
	s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM RETRY yes", "XGROUP CREATE q second 0",
		"XGROUP CREATE {q}:dead second 0 MKSTREAM")
	s.addLarge("q", 3)
	s.send("XREADGROUP GROUP g c STREAMS q >", "XNACK q g FATAL IDS 1 1-0",
		"CONFIG SET maxmemory 1", "XNACK q g FATAL IDS 1 1-1")
	s.awaitStatus(finding+", because memory is short", true)
	_, out, _ := streamd("status", "--addr", s.Addr)
	_, advice, _ := strings.Cut(strings.Join(strings.Fields(out), " "), finding)
	names := strings.NewReplacer("key", "q", "group", "g", "dlq", "{q}:dead", "id", "1-1")
	for _, command := range regexp.MustCompile("`((?:XACKDEL|XDEL|XTRIM|DEL) .*?)`").FindAllStringSubmatch(advice, -1) {
		s.send(names.Replace(command[1]))
	}
	s.awaitStatus(finding, false)
	for key, want := range map[string]int{"q": 3, "{q}:dead": 1} {
		v, err := s.Do("XREADGROUP", "GROUP", "second", "c", "STREAMS", key, ">")
		if got := strings.Count(v.String(), `["f", `); err != nil || got != want {
			t.Errorf("the second group of %s gets %d of %d messages: %v", key, got, want, err)
		}
	}
}

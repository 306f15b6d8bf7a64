package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestStatusNamesEarlyDeletions(t *testing.T) {
	s := newDefinedServer(t, "ACL SETUSER monitor on >secret +info", "XGROUP CREATE payroll g 0 MKSTREAM",
		"XCFGSET payroll KEEP 1d MAXLEN 1 OVERFLOW REJECT", "XADD payroll * f v")
	s.awaitStatus("early", false)
	s.send("XREADGROUP GROUP g c NOACK STREAMS payroll >", "XADD payroll * f v")
	s.awaitStatus("early", true)
	for flag, want := range map[string]string{
		"--json=false": `1 finished entry deleted early since the start, the last \w+ ago\n.*streamd queues`,
		"--json":       `"deleted_early": {\s*"entries": 1,\s*"seconds_ago": \d+\s*}`,
	} {
		code, out, stderr := streamd("status", "--check", flag, "--addr", s.Addr, "--user=monitor", "--password=secret")
		if code != 0 || !regexp.MustCompile(want).MatchString(out) || strings.Contains(out, "payroll") {
			t.Errorf("%s: exit code %d\n%s%s", flag, code, out, stderr)
		}
	}
	s.send("CONFIG RESETSTAT")
	s.awaitStatus("early", false)
}

func TestStatusNamesTrimmedJobs(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE jobs g 0 MKSTREAM RETRY yes", "XADD jobs * f v", "XADD jobs * f v")
	s.awaitStatus("trimmed", false)
	s.send("XADD jobs MAXLEN 1 * f v")
	for flag, want := range map[string]string{
		"--json=false": `lost +2 jobs trimmed unread since the start, the last \w+ ago\n.*MAXLEN`,
		"--json":       `"trimmed_unread": {\s*"entries": 2,\s*"seconds_ago": \d+\s*}`,
	} {
		code, out, stderr := streamd("status", "--check", flag, "--addr", s.Addr)
		if code != 0 || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: exit code %d\n%s%s", flag, code, out, stderr)
		}
	}
	s.send("CONFIG RESETSTAT")
	s.awaitStatus("trimmed", false)
}

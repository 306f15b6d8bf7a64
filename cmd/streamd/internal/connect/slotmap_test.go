package connect

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/slots"
)

func TestEachLeader(t *testing.T) {
	led := func(leaders string) (m SlotMap) { // of each quarter of the slots
		for i, addr := range strings.Split(leaders, "") {
			if addr != "-" {
				m = append(m, SlotRange{slots.Range{First: i * 4096, Last: i*4096 + 4095}, []string{addr, "replica"}})
			}
		}
		return m
	}
	for _, tt := range []struct{ before, after, visited, code string }{
		{"abab", "abab", "ab", ""},
		{"abab", "abaa", "ab", "TRYAGAIN"},
		{"a-cc", "abcc", "ac", "CLUSTERDOWN"},
	} {
		now, visited := tt.before, ""
		read := func(*Conn) (SlotMap, error) { return led(now), nil }
		err := Endpoint{}.Conn(t.Context(), "a").EachLeader(read, func(c *Conn) error { // nothing is dialed
			now, visited = tt.after, visited+c.Addr
			return nil
		})
		if visited != tt.visited || Code(err) != tt.code || Retryable(err) != (err != nil) {
			t.Errorf("%+v: visited %s, %v", tt, visited, err)
		}
	}
}

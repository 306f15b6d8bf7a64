package settings

import (
	"net/netip"
	"testing"
)

func TestReservedClients(t *testing.T) {
	for _, c := range []struct {
		pairs []Pair
		want  int
	}{
		{nil, 8},
		{[]Pair{{"maxclients", "300"}}, 3},
		{[]Pair{{"maxclients", "99"}}, 0},
		{[]Pair{{"maxclients", "50"}, {"maxclients-reserved", "20"}}, 20},
		{[]Pair{{"maxclients", "50"}, {"maxclients-reserved", "70"}}, 50},
		{[]Pair{{"maxclients-reserved", "0"}}, 0},
	} {
		s := New()
		if _, _, err := s.Set(c.pairs); err != nil {
			t.Fatal(err)
		}
		if got := s.ReservedClients(); got != c.want {
			t.Errorf("%v: %d places are reserved, want %d", c.pairs, got, c.want)
		}
	}
}

func TestPrioritySubnets(t *testing.T) {
	s := New()
	if _, _, err := s.Set([]Pair{{"priority-subnets", "10.1.2.3/8, 192.0.2.7 2001:db8::/32"}}); err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]bool{
		"10.200.0.1":    true,
		"11.0.0.1":      false,
		"192.0.2.7":     true,
		"192.0.2.8":     false,
		"2001:db8:5::1": true,
		"::1":           false,
	} {
		if got := s.HasPriority(netip.MustParseAddr(addr)); got != want {
			t.Errorf("%s: %v", addr, got)
		}
	}
	for _, wrong := range []string{"10.0.0.0/99", "localhost", "10.0.0.1/", "10.0.0"} {
		if _, _, err := s.Set([]Pair{{"priority-subnets", wrong}}); err == nil {
			t.Errorf("%q was taken", wrong)
		}
	}
	if value, _ := s.Get("priority-subnets"); value != "10.1.2.3/8, 192.0.2.7 2001:db8::/32" {
		t.Errorf("shown as %q", value)
	}
}

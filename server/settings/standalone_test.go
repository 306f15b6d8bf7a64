package settings

import (
	"strings"
	"testing"
)

func TestStandalonePortRefusesConflicts(t *testing.T) {
	for other, want := range map[Pair]string{
		{Name: "port", Value: "6380"}:          "standalone-port and port are both 6380",
		{Name: "sentinel-port", Value: "6380"}: "standalone-port and sentinel-port",
		{Name: "port", Value: "0"}:             "needs port or tls-port",
		{Name: "standalone-tls", Value: "yes"}: "needs tls-port",
	} {
		_, _, err := Load("", nil, []Pair{{Name: "standalone-port", Value: "6380"}, {Name: "unixsocket", Value: "s"}, other})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", other, err)
		}
	}
}

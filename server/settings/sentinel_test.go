package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestSentinelSettings(t *testing.T) {
	const node = "sentinel-port=26379 bind=127.0.0.1 cluster-enabled=yes cluster-insecure-peers=yes "
	for _, c := range []struct{ flags, want string }{
		{"sentinel-port=26379", "[] <nil>"},
		{"sentinel-master-name=jobs", "[sentinel-master-name has no effect without sentinel-port] <nil>"},
		{"sentinel-port=6379", "sentinel-port and port are both 6379"},
		{"sentinel-port=26379 port=0 unixsocket=s", "no port to send clients to"},
		{"sentinel-port=26379 sentinel-tls=yes", "tls-port, which is not set"},
		{"sentinel-port=26379 sentinel-master-name=a,b", "one word"},
		{node + "port=16379", "sentinel-port and cluster-port are both 26379"},
		{node + "cluster-shards=2", "needs cluster-forward yes"},
		{node + "cluster-shards=2 cluster-forward=yes", "[] <nil>"},
	} {
		var flags []Pair
		for _, word := range strings.Fields(c.flags) {
			name, value, _ := strings.Cut(word, "=")
			flags = append(flags, Pair{name, value})
		}
		_, warnings, err := Load("", nil, flags)
		if got := fmt.Sprint(warnings, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.flags, got, c.want)
		}
	}
}

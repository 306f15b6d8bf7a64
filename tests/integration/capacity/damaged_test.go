package capacity

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// A group that keeps the order of keys goes on after its pending and unread entries were dropped.
func TestDropOfDamagedEntries(t *testing.T) {
	_, c, d := serveOnDisk(t)
	c.Want("+OK", "XGROUP", "CFGSET", "s", "g", "KEYFIELD", "text", "KEYORDER", "yes")
	c.Do("XREADGROUP", "GROUP", "g", "c", "COUNT", "100", "STREAMS", "s", ">")
	c.Want(":0", "XDAMAGED", "DROP", "s")
	flipped, _ := d.damage(t, "entry1.")
	missing, _ := d.damage(t, "entry2.")
	if err := os.Remove(missing); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"1", "2"} {
		if err := c.Do("XRANGE", "s", id, id).Err(); err == nil || !strings.HasPrefix(err.Error(), "DAMAGED") {
			t.Fatalf("entry %s: %v", id, err)
		}
	}
	c.Want(fmt.Sprintf(`*2[*4["1-0", "1-0", :1, %q], *4["2-0", "2-0", :1, %q]]`, flipped, missing), "XDAMAGED", "LIST", "s")
	c.Want(":2", "XDAMAGED", "DROP", "s")
	c.Want("*0[]", "XDAMAGED", "LIST", "s")
	c.Want(":98", "XLEN", "s")
	if got := c.Do("XCFGGET", "s").String(); !strings.Contains(got, `"lost", :2`) {
		t.Errorf("the entries do not count as lost: %s", got)
	}
	if got := c.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">").String(); !strings.Contains(got, "entry3.") {
		t.Errorf("the group does not go on: %.200s", got)
	}
}

func TestMigrateOfBundles(t *testing.T) {
	_, c, d := serveOnDisk(t)
	to := kit.StartTCP(t, kit.Binary)
	host, port, _ := net.SplitHostPort(to.Addr)
	for i := range 17 {
		c.Do("XADD", "s", fmt.Sprint(101+i), "text", strings.Repeat("x", 1<<20))
	}
	migrate := []string{"MIGRATE", host, port, "s", "0", "60000"}
	_, mend := d.damage(t, "entry50.")
	if err := c.Do(migrate...).Err(); err == nil || !strings.HasPrefix(err.Error(), "DAMAGED entries of 's'") {
		t.Fatalf("got %v", err)
	}
	to.Client().Want(":0", "DBSIZE")
	mend()
	kit.Until(t, "the stream has moved", func() bool { return c.Do(migrate...).Err() == nil })
	c.Want(":0", "DBSIZE")
	to.Client().Want(":117", "XLEN", "s")
}

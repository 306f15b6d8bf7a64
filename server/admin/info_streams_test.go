package admin

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// TestInfoStreams has the lines that Redis 8.12's own tests expect (info-streams.tcl).
func TestInfoStreams(t *testing.T) {
	r, _ := newAdmin(t)
	apply := func(kind machine.Kind, key, group, consumer string) {
		op := machine.Op{Logged: machine.Logged{Kind: kind, DB: 2, Key: []byte(key), Group: []byte(group), Consumer: []byte(consumer)}}
		if kind == machine.XGroupCreate {
			op.Flags, op.IDs, op.N[0] = machine.GroupMkStream, []stream.ID{{}}, -1
		}
		if r.node.Machine.Apply(&op, nil)&machine.Changed == 0 {
			t.Fatalf("%q changes nothing", op.Command())
		}
	}
	want := func(lines ...string) {
		t.Helper()
		want := strings.Join(append([]string{"# Streams"}, lines...), `\r\n`) + `\r\n`
		if got := reply(r, "a", "INFO", "streams"); got != `"`+want+`"` {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	apply(machine.XGroupCreate, "s", "g", "")
	want()
	r.set("stream-stats", "yes")
	const prefix = "db2_stream_distrib_"
	want(prefix+"streams_cgroups:1=1", prefix+"cgroups_pel:0=1", prefix+"cgroups_consumers:0=1")
	apply(machine.XGroupCreate, "s", "h", "")
	apply(machine.XGroupCreate, "t", "g", "")
	for _, consumer := range []string{"a", "b", "c"} {
		apply(machine.XGroupAddCons, "s", "g", consumer)
	}
	want(prefix+"streams_cgroups:1=1,2=1", prefix+"cgroups_pel:0=3", prefix+"cgroups_consumers:0=2,2=1")
	if strings.Contains(reply(r, "a", "INFO"), "# Streams") {
		t.Error("INFO has the section by default")
	}
}

func TestPlaceName(t *testing.T) {
	for place, want := range map[int]string{0: "0", 1: "1", 2: "2", 10: "512", 11: "1K", 20: "512K", 21: "1M", 63: "4E"} {
		if got := bucketName(place); got != want {
			t.Errorf("place %d is %s, want %s", place, got, want)
		}
	}
}

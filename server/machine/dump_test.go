package machine

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
)

func TestRestore(t *testing.T) {
	x := newWorld(t)
	x.fill("a", "hello")
	payload := string(rdb.AppendString(nil, []byte("hello")))
	x.want(on(Dump, "a"), "$"+strconv.Itoa(len(payload))+" "+payload)
	x.want(on(Dump, "none"), "$-1")
	x.wantHeard("0:none m keymiss")
	x.want(on(Restore, "a", payload), "-"+string(errBusyKey))
	x.want(on(Restore, "b", payload+"x"), "-"+string(errEnvelope))
	x.want(Op{Logged: Logged{Kind: Restore, Key: []byte("a"), Args: list("x")}, Context: Context{Err: resp.ErrSyntax}}, "-"+string(errBusyKey))
	x.want(Op{Logged: Logged{Kind: Restore, Key: []byte("b"), Args: list("x")}, Context: Context{Err: resp.ErrSyntax}}, "-"+string(resp.ErrSyntax))
	x.wantHeard()
	x.want(on(Restore, "b", payload).with(0, x.nowMS+500, 7), "+OK")
	x.wantHeard("0:b n new", "0:b g restore", "0:b changed dirty")
	x.want(on(TTL, "b").with(TTLInMS), ":500")
	x.want(on(ObjectInfo, "b").with(0, 2), ":7")
	x.want(on(Get, "b"), "$5 hello")

	x.addEntry("s", 1)
	stream := rdb.AppendStream(nil, x.m.Find(0, []byte("s")).Stream, x.m.Find(0, []byte("s")).Groups, true)
	x.want(on(Restore, "b", string(stream)).with(RestoreReplace), "+OK")
	x.wantHeard("0:b n new", "0:b g restore", "0:b o overwritten", "0:b c type_changed", "0:b changed dirty ready")
	x.want(on(XLen, "b"), ":1")
	x.want(on(Restore, "b", payload).with(RestoreReplace, x.nowMS), "+OK")
	x.wantHeard("0:b g del", "0:b changed dirty gone")
	x.want(on(Restore, "b", payload).with(RestoreReplace, x.nowMS), "+OK")
	x.wantHeard()
	x.want(on(Type, "b"), "+none")
}

// TestRestoreAnyState: what DUMP says of a key, RESTORE makes again, whatever was done to the key before.
func TestRestoreAnyState(t *testing.T) {
	keys := 0
	for seed := range uint64(20) {
		x := newWorld(t)
		gen := newRandomOps(seed)
		for n := range 3000 {
			op := gen.next()
			x.m.Apply(&op, nil)
			if n%500 != 499 {
				continue
			}
			x.nowMS = gen.nowMS
			var found []*Object
			x.m.dbs[0].keys.each(func(o *Object) { found = append(found, o) })
			for _, o := range found {
				x.w.Buf = x.w.Buf[:0]
				if x.m.Query(&Op{Logged: Logged{Kind: Dump, Key: []byte(o.key)}}, &x.w, x.nowMS); x.w.Buf[0] == '-' || x.w.Buf[1] == '-' {
					continue // it has delayed entries, or has expired
				}
				if o.kind == TypeStream && (o.Groups.Flows() || o.Stream.Thinned()) {
					continue // a payload has no room for entries that were read out of order, or for an exact lag
				}
				keys++
				payload := bytes.Clone(x.w.Buf[bytes.IndexByte(x.w.Buf, '\n')+1 : len(x.w.Buf)-2])
				x.want(Op{Logged: Logged{Kind: Restore, DB: 3, Key: []byte("copy"), Args: [][]byte{payload}, Flags: RestoreReplace}}, "+OK")
				show := Op{Logged: Logged{Kind: XInfoStream, Flags: InfoFull}}
				if o.kind == TypeString {
					show = Op{Logged: Logged{Kind: Get}}
				}
				show.Key = []byte(o.key)
				want := x.do(show)
				show.DB, show.Key = 3, []byte("copy")
				x.want(show, want)
			}
		}
	}
	if keys < 500 {
		t.Errorf("only %d keys", keys)
	}
}

// TestDumpKeepsProducerSettings: a stream made before the settings of new ones changed keeps its own.
func TestDumpKeepsProducerSettings(t *testing.T) {
	x := newWorld(t)
	x.addEntry("s", 1)
	seconds, maxSize := x.m.Find(0, []byte("s")).Stream.Idmp().Config()
	params := x.m.Params().list()
	params[2], params[3] = seconds+1, maxSize+1
	x.want(Op{Logged: Logged{Kind: SetParams, N: params}}, "+OK")
	x.w.Buf = x.w.Buf[:0]
	dump := on(Dump, "s")
	x.m.Query(&dump, &x.w, x.nowMS)
	_, payload, _ := bytes.Cut(x.w.Buf, []byte("\r\n"))
	x.want(on(Restore, "again", string(payload[:len(payload)-2])), "+OK")
	if s, m := x.m.Find(0, []byte("again")).Stream.Idmp().Config(); s != seconds || m != maxSize {
		t.Errorf("they are %d and %d, were %d and %d", s, m, seconds, maxSize)
	}
}

// A counter that overflowed can be dumped, as it can be in a snapshot.
func TestDumpOfOverflowedCounter(t *testing.T) {
	d := newDialogue(t)
	d.run([][2]string{
		{"XADD s 1-0 a b", `"1-0"`},
		{"XSETID s 1-0 ENTRIESADDED 9223372036854775807", "+OK"},
		{"XADD s 2-0 a b", `"2-0"`},
		{"XGROUP CREATE s g 0", "+OK"},
	})
	o := d.m.Find(0, []byte("s"))
	v, err := rdb.Decode(rdb.AppendStream(nil, o.Stream, o.Groups, true))
	if err != nil || v.Stream.EntriesAdded() != o.Stream.EntriesAdded() {
		t.Errorf("%v, %+v", err, v)
	}
}

// TestRestoreOfNegativeZero: only in a listpack -0 is 0, and one long member is enough for a sorted set to be none, wherever it stands in the payload.
func TestRestoreOfNegativeZero(t *testing.T) {
	x := newWorld(t)
	for _, last := range []struct{ member, score string }{{"n", "$1 0"}, {strings.Repeat("n", 65), "$2 -0"}} {
		payload := rdb.AppendSortedSet(nil, 2, func(yield func([]byte, float64) bool) {
			_ = yield([]byte("m"), math.Copysign(0, -1)) && yield([]byte(last.member), -1)
		})
		x.want(on(Restore, "z", string(payload)).with(RestoreReplace), "+OK")
		x.want(on(ZScore, "z", "m"), last.score)
	}
}

package integration

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestMigrateFromRedis: a Redis hands over its keys by itself, with groups, pending entries and times to live.
func TestMigrateFromRedis(t *testing.T) {
	to := startTCP(t, binary)
	old, c := startRedis(t).client(), to.client()
	host, port, _ := net.SplitHostPort(to.addr)
	for i := range 1000 {
		old.do("XADD", "orders", fmt.Sprint(i+1), "item", "book", "n", fmt.Sprint(i))
	}
	old.do("XGROUP", "CREATE", "orders", "workers", "0")
	old.do("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "10", "STREAMS", "orders", ">")
	old.do("XACK", "orders", "workers", "1-0")
	old.do("SET", "lock", "token", "EX", "1000")
	shown := [][]string{{"XRANGE", "orders", "-", "+"}, {"XPENDING", "orders", "workers"}, {"XINFO", "GROUPS", "orders"}, {"GET", "lock"}, {"TTL", "lock"}}
	var want []string
	for _, words := range shown {
		want = append(want, old.do(words...).String())
	}
	if got := old.do("MIGRATE", host, port, "", "0", "10000", "KEYS", "orders", "lock", "nos").String(); got != "+OK" {
		t.Fatal(got)
	}
	for i, words := range shown {
		if got := c.do(words...).String(); got != want[i] {
			t.Errorf("%v: %.500s\nRedis had %.500s", words, got, want[i])
		}
	}
	if got := old.do("DBSIZE").String(); got != ":0" {
		t.Errorf("the old server has still %s keys", got)
	}
	old.do("SET", "lock", "x")
	if got := old.do("MIGRATE", host, port, "lock", "0", "10000").String(); got != "-ERR Target instance replied with error: BUSYKEY Target key name already exists." {
		t.Error(got)
	}
	// Of many keys all move but those that cannot, and the error names the first of these.
	old.do("SELECT", "3")
	old.do("RPUSH", "todo", "a")
	c.do("SELECT", "3")
	c.do("SET", "todo", "here already")
	words := []string{"MIGRATE", host, port, "", "3", "10000", "KEYS"}
	for i := range 500 {
		old.do("SET", fmt.Sprint("k", i), "v")
		words = append(words, fmt.Sprint("k", i))
		if i == 250 {
			words = append(words, "todo")
		}
	}
	want = []string{"-ERR Target instance replied with error: BUSYKEY Target key name already exists.", ":1", ":501"}
	for i, got := range []string{old.do(words...).String(), old.do("DBSIZE").String(), c.do("DBSIZE").String()} {
		if got != want[i] {
			t.Errorf("%s, want %s", got, want[i])
		}
	}
}

// TestMigrateToRedis: a Redis takes the keys back, of each type, and they are what they were.
func TestMigrateToRedis(t *testing.T) {
	c, back := startTCP(t, binary).client(), startRedis(t)
	r := back.client()
	host, port, _ := net.SplitHostPort(freeAddr(t))
	if got := r.do("CONFIG", "SET", "port", port).String(); got != "+OK" {
		t.Fatal(got)
	}
	for _, words := range [][]string{
		{"SET", "text", "v", "PX", "1000000"}, {"RPUSH", "list", "a", "b", "c"}, {"HSET", "hash", "f", "1", "g", "2"}, {"SADD", "numbers", "3", "1", "2"},
		{"SADD", "words", "x"}, {"ZADD", "scores", "1.5", "a", "2", "b"},
	} {
		if v := c.do(words...); v.Err() != nil {
			t.Fatalf("%v: %s", words, v)
		}
	}
	large := []string{"SADD", "large"}
	for i := range 20_000 {
		large = append(large, fmt.Sprint("member ", i))
	}
	c.do(large...)
	shown := [][]string{{"GET", "text"}, {"LRANGE", "list", "0", "-1"}, {"HGETALL", "hash"}, {"SMEMBERS", "numbers"}, {"SMEMBERS", "words"},
		{"ZRANGE", "scores", "0", "-1", "WITHSCORES"}, {"SCARD", "large"}, {"SISMEMBER", "large", "member 777"}}
	var want []string
	for _, words := range shown {
		want = append(want, c.do(words...).String())
	}
	give := func(options ...string) string {
		return c.do(append([]string{"MIGRATE", host, port, "", "2", "10000"}, options...)...).String()
	}
	all := []string{"KEYS", "text", "list", "hash", "nos", "numbers", "words", "scores", "large"}
	r.do("SELECT", "2")
	for _, step := range []struct {
		options    []string
		reply      string
		here, left string
	}{
		{append([]string{"COPY"}, all...), "+OK", ":7", ":7"},
		{all, "-ERR Target instance replied with error: BUSYKEY Target key name already exists.", ":7", ":7"},
		{append([]string{"REPLACE"}, all...), "+OK", ":7", ":0"},
		{all, "+NOKEY", ":7", ":0"},
	} {
		if got := give(step.options...); got != step.reply {
			t.Errorf("%v: %s, want %s", step.options, got, step.reply)
		}
		if here, left := r.do("DBSIZE").String(), c.do("DBSIZE").String(); here != step.here || left != step.left {
			t.Errorf("%v: Redis has %s keys, and %s are left, want %s and %s", step.options, here, left, step.here, step.left)
		}
	}
	for i, words := range shown {
		if got := r.do(words...).String(); got != want[i] {
			t.Errorf("%v: Redis has %.500s, streamd had %.500s", words, got, want[i])
		}
	}
	c.do("SETRANGE", "long", "20000000", "x") // which Redis takes only whole
	if got, length := give("KEYS", "long"), r.do("STRLEN", "long").String(); got != "+OK" || length != ":20000001" {
		t.Errorf("%s, and Redis has a string of %s bytes", got, length)
	}
	if left, _ := r.do("PTTL", "text").Int(); left < 900_000 || left > 1_000_000 {
		t.Errorf("the key has %d ms left", left)
	}
	c.do("SET", "k", "v")
	r.do("CONFIG", "SET", "requirepass", "secret")
	for _, login := range []struct{ options, reply string }{
		{"", "-ERR Target instance replied with error: NOAUTH Authentication required."},
		{"AUTH wrong", "-ERR Target instance replied with error: WRONGPASS invalid username-password pair or user is disabled."},
		{"AUTH2 default secret", "+OK"},
	} {
		if got := give(append(strings.Fields(login.options), "KEYS", "k")...); got != login.reply {
			t.Errorf("%q: %s, want %s", login.options, got, login.reply)
		}
	}
	back.kill()
	c.do("SET", "k", "v")
	if got := give("KEYS", "k"); got != "-IOERR error or timeout connecting to the client" {
		t.Error(got)
	}
	if got := c.do("GET", "k").String(); got != `"v"` {
		t.Errorf("the key that could not leave is %s", got)
	}
}

// TestMigrateWhileWritten: what is written to a key that is on its way is on one of the servers, once.
func TestMigrateWhileWritten(t *testing.T) {
	suite.Long(t, "it sends much data")
	from, to := startTCP(t, binary), startTCP(t, binary)
	c, far, writer := from.client(), to.client(), from.client()
	host, port, _ := net.SplitHostPort(to.addr)
	const elements = 20_000
	written := make(chan struct{})
	go func() {
		defer close(written)
		for i := range elements {
			writer.do("RPUSH", "list", fmt.Sprint(i))
		}
	}()
	found := make([]int, elements)
	count := func(on *client) {
		for _, v := range on.do("LRANGE", "list", "0", "-1").Elems {
			i, _ := v.Int()
			found[i]++
		}
		on.do("DEL", "list")
	}
	moved := 0
	for over := false; !over; {
		select {
		case <-written:
			over = true
		default:
		}
		switch got := c.do("MIGRATE", host, port, "list", "0", "10000").String(); {
		case got == "+OK":
			moved++
			count(far)
		case strings.HasSuffix(got, "was written to each time it was copied, and stays here"):
			if left := far.do("EXISTS", "list").String(); left != ":0" {
				t.Fatal("a copy that is too old was left behind")
			}
		case got != "+NOKEY":
			t.Fatal(got)
		}
	}
	count(c)
	for i, n := range found {
		if n != 1 {
			t.Fatalf("element %d is there %d times, after %d moves", i, n, moved)
		}
	}
	if moved == 0 {
		t.Error("nothing moved")
	}
}

// TestMigrateLosesNothing: a key that is named twice, or is to go where it is, is still somewhere.
func TestMigrateLosesNothing(t *testing.T) {
	from, to := startTCP(t, binary), startTCP(t, binary)
	c, far := from.client(), to.client()
	c.do("SET", "k", "v")
	host, port, _ := net.SplitHostPort(from.addr)
	if got := c.do("MIGRATE", host, port, "k", "0", "5000", "REPLACE").String(); !strings.Contains(got, "is being migrated") {
		t.Error("to itself:", got)
	}
	if got := c.do("GET", "k").String(); got != `"v"` {
		t.Fatal("after it was to go where it is the key is", got)
	}
	host, port, _ = net.SplitHostPort(to.addr)
	if got := c.do("MIGRATE", host, port, "", "0", "5000", "REPLACE", "KEYS", "k", "k").String(); got != "+OK" {
		t.Error("named twice:", got)
	}
	if got := far.do("GET", "k").String(); got != `"v"` {
		t.Error("named twice, the other server has", got)
	}
}

// TestMigrateLargeValues: values of more than the log of a cluster takes at once arrive there in
// parts. Nothing of them stays here, or there under another name.
func TestMigrateLargeValues(t *testing.T) {
	suite.Long(t, "it sends much data")
	from, to := startTCP(t, plainBinary).client(), startTrio(t, plainBinary).leader()
	c, text := to.client(), strings.Repeat("x", 1000)
	host, port, _ := net.SplitHostPort(to.addr)
	push, hset := []string{"RPUSH", "list"}, []string{"HSET", "{hash}1"}
	for i := range 1000 {
		push, hset = append(push, fmt.Sprint(i, text)), append(hset, fmt.Sprint(i), text)
	}
	for i := range 40 {
		from.do(push...)
		for n := range 1000 {
			hset[2+2*n] = fmt.Sprint(i, "-", n)
		}
		from.do(hset...)
		for range 10 {
			from.do("XADD", "stream", "*", "f", strings.Repeat(text, 100))
		}
	}
	from.do("XGROUP", "CREATE", "stream", "g", "0")
	from.do("XREADGROUP", "GROUP", "g", "ann", "COUNT", "7", "STREAMS", "stream", ">")
	from.do("PEXPIRE", "list", "1000000")
	shown := [][]string{
		{"LLEN", "list"}, {"DEBUG", "DIGEST-VALUE", "list"}, {"HLEN", "{hash}1"}, {"DEBUG", "DIGEST-VALUE", "{hash}1"},
		{"XLEN", "stream"}, {"XPENDING", "stream", "g"}, {"XINFO", "GROUPS", "stream"}, {"XRANGE", "stream", "-", "+", "COUNT", "1"},
	}
	var want []string
	for _, words := range shown {
		want = append(want, from.do(words...).String())
	}
	for _, key := range []string{"list", "{hash}1", "stream"} {
		if got := from.do("MIGRATE", host, port, key, "0", "20000").String(); got != "+OK" {
			t.Fatalf("%s: %s", key, got)
		}
	}
	for i, words := range shown {
		if got := c.do(words...).String(); got != want[i] {
			t.Errorf("%v: %.300s\nbefore %.300s", words, got, want[i])
		}
	}
	if left, _ := c.do("PTTL", "list").Int(); left < 800_000 || left > 1_000_000 {
		t.Errorf("the list has %d ms left", left)
	}
	if here, there := from.do("DBSIZE").String(), c.do("DBSIZE").String(); here != ":0" || there != ":3" {
		t.Errorf("%s keys have stayed, and there are %s", here, there)
	}
	from.do(push...)
	if got := from.do("MIGRATE", host, port, "list", "0", "20000").String(); !strings.Contains(got, "BUSYKEY") {
		t.Error(got)
	}
}

package migration

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestMigrateFromRedis: a Redis hands over its keys by itself, with groups, pending entries and times to live.
func TestMigrateFromRedis(t *testing.T) {
	to := kit.StartTCP(t, kit.Binary)
	old, c := kit.StartRedis(t).Client(), to.Client()
	host, port, _ := net.SplitHostPort(to.Addr)
	for i := range 1000 {
		old.Do("XADD", "orders", fmt.Sprint(i+1), "item", "book", "n", fmt.Sprint(i))
	}
	old.Do("XGROUP", "CREATE", "orders", "workers", "0")
	old.Do("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "10", "STREAMS", "orders", ">")
	old.Do("XACK", "orders", "workers", "1-0")
	old.Do("SET", "lock", "token", "EX", "1000")
	shown := [][]string{{"XRANGE", "orders", "-", "+"}, {"XPENDING", "orders", "workers"}, {"XINFO", "GROUPS", "orders"}, {"GET", "lock"}}
	began := time.Now()
	ttl, _ := old.Do("PTTL", "lock").Int()
	var want []string
	for _, words := range shown {
		want = append(want, old.Do(words...).String())
	}
	if got := old.Do("MIGRATE", host, port, "", "0", "60000", "KEYS", "orders", "lock", "nos").String(); got != "+OK" {
		t.Fatal(got)
	}
	for i, words := range shown {
		if got := c.Do(words...).String(); got != want[i] {
			t.Errorf("%v: %.500s\nRedis had %.500s", words, got, want[i])
		}
	}
	left, _ := c.Do("PTTL", "lock").Int()
	if passed := time.Since(began).Milliseconds() + 2; left > ttl || left < ttl-passed { // both servers round
		t.Errorf("the lock had %d ms to live, and has %d after %d ms", ttl, left, passed)
	}
	if got := old.Do("DBSIZE").String(); got != ":0" {
		t.Errorf("the old server has still %s keys", got)
	}
	old.Do("SET", "lock", "x")
	if got := old.Do("MIGRATE", host, port, "lock", "0", "60000").String(); got != "-ERR Target instance replied with error: BUSYKEY Target key name already exists." {
		t.Error(got)
	}
	// Of many keys all move but those that cannot, and the error names the first of these.
	old.Do("SELECT", "3")
	old.Do("RPUSH", "todo", "a")
	c.Do("SELECT", "3")
	c.Do("SET", "todo", "here already")
	words := []string{"MIGRATE", host, port, "", "3", "60000", "KEYS"}
	for i := range 500 {
		old.Do("SET", fmt.Sprint("k", i), "v")
		words = append(words, fmt.Sprint("k", i))
		if i == 250 {
			words = append(words, "todo")
		}
	}
	want = []string{"-ERR Target instance replied with error: BUSYKEY Target key name already exists.", ":1", ":501"}
	for i, got := range []string{old.Do(words...).String(), old.Do("DBSIZE").String(), c.Do("DBSIZE").String()} {
		if got != want[i] {
			t.Errorf("%s, want %s", got, want[i])
		}
	}
}

// TestMigrateToRedis: a Redis takes the keys back, of each type, and they are what they were.
func TestMigrateToRedis(t *testing.T) {
	c, back := kit.StartTCP(t, kit.Binary).Client(), kit.StartRedis(t)
	r := back.Client()
	host, port, _ := net.SplitHostPort(kit.FreeAddr(t))
	if got := r.Do("CONFIG", "SET", "port", port).String(); got != "+OK" {
		t.Fatal(got)
	}
	for _, words := range [][]string{
		{"SET", "text", "v", "PX", "1000000"}, {"RPUSH", "list", "a", "b", "c"}, {"HSET", "hash", "f", "1", "g", "2"}, {"SADD", "numbers", "3", "1", "2"},
		{"SADD", "words", "x"}, {"ZADD", "scores", "1.5", "a", "2", "b"},
	} {
		if v := c.Do(words...); v.Err() != nil {
			t.Fatalf("%v: %s", words, v)
		}
	}
	large := []string{"SADD", "large"}
	for i := range 20_000 {
		large = append(large, fmt.Sprint("member ", i))
	}
	c.Do(large...)
	shown := [][]string{{"GET", "text"}, {"LRANGE", "list", "0", "-1"}, {"HGETALL", "hash"}, {"SMEMBERS", "numbers"}, {"SMEMBERS", "words"},
		{"ZRANGE", "scores", "0", "-1", "WITHSCORES"}, {"SCARD", "large"}, {"SISMEMBER", "large", "member 777"}}
	var want []string
	for _, words := range shown {
		want = append(want, c.Do(words...).String())
	}
	give := func(options ...string) string {
		return c.Do(append([]string{"MIGRATE", host, port, "", "2", "60000"}, options...)...).String()
	}
	all := []string{"KEYS", "text", "list", "hash", "nos", "numbers", "words", "scores", "large"}
	r.Do("SELECT", "2")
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
		if here, left := r.Do("DBSIZE").String(), c.Do("DBSIZE").String(); here != step.here || left != step.left {
			t.Errorf("%v: Redis has %s keys, and %s are left, want %s and %s", step.options, here, left, step.here, step.left)
		}
	}
	for i, words := range shown {
		if got := r.Do(words...).String(); got != want[i] {
			t.Errorf("%v: Redis has %.500s, streamd had %.500s", words, got, want[i])
		}
	}
	c.Do("SETRANGE", "long", "20000000", "x") // which Redis takes only whole
	if got, length := give("KEYS", "long"), r.Do("STRLEN", "long").String(); got != "+OK" || length != ":20000001" {
		t.Errorf("%s, and Redis has a string of %s bytes", got, length)
	}
	if left, _ := r.Do("PTTL", "text").Int(); left < 900_000 || left > 1_000_000 {
		t.Errorf("the key has %d ms left", left)
	}
	c.Do("SET", "k", "v")
	r.Do("CONFIG", "SET", "requirepass", "secret")
	for _, login := range []struct{ options, reply string }{
		{"", "-ERR Target instance replied with error: NOAUTH Authentication required."},
		{"AUTH wrong", "-ERR Target instance replied with error: WRONGPASS invalid username-password pair or user is disabled."},
		{"AUTH2 default secret", "+OK"},
	} {
		if got := give(append(strings.Fields(login.options), "KEYS", "k")...); got != login.reply {
			t.Errorf("%q: %s, want %s", login.options, got, login.reply)
		}
	}
	back.Kill()
	c.Do("SET", "k", "v")
	if got := give("KEYS", "k"); got != "-IOERR error or timeout connecting to the client" {
		t.Error(got)
	}
	if got := c.Do("GET", "k").String(); got != `"v"` {
		t.Errorf("the key that could not leave is %s", got)
	}
}

// TestMigrateWhileWritten: what is written to a key that is on its way is on one of the servers, once.
func TestMigrateWhileWritten(t *testing.T) {
	suite.Long(t, "it sends much data")
	from, to := kit.StartTCP(t, kit.Binary), kit.StartTCP(t, kit.Binary)
	c, far, writer := from.Client(), to.Client(), from.Client()
	host, port, _ := net.SplitHostPort(to.Addr)
	const elements = 20_000
	written := make(chan struct{})
	go func() {
		defer close(written)
		for i := range elements {
			writer.Do("RPUSH", "list", fmt.Sprint(i))
		}
	}()
	found := make([]int, elements)
	count := func(on *kit.Client) {
		for _, v := range on.Do("LRANGE", "list", "0", "-1").Elems {
			i, _ := v.Int()
			found[i]++
		}
		on.Do("DEL", "list")
	}
	moved := 0
	for over := false; !over; {
		select {
		case <-written:
			over = true
		default:
		}
		switch got := c.Do("MIGRATE", host, port, "list", "0", "60000").String(); {
		case got == "+OK":
			moved++
			count(far)
		case strings.HasSuffix(got, "was written to each time it was copied, and stays here"):
			if left := far.Do("EXISTS", "list").String(); left != ":0" {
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
	from, to := kit.StartTCP(t, kit.Binary), kit.StartTCP(t, kit.Binary)
	c, far := from.Client(), to.Client()
	c.Do("SET", "k", "v")
	host, port, _ := net.SplitHostPort(from.Addr)
	if got := c.Do("MIGRATE", host, port, "k", "0", "60000", "REPLACE").String(); !strings.Contains(got, "is being migrated") {
		t.Error("to itself:", got)
	}
	if got := c.Do("GET", "k").String(); got != `"v"` {
		t.Fatal("after it was to go where it is the key is", got)
	}
	host, port, _ = net.SplitHostPort(to.Addr)
	if got := c.Do("MIGRATE", host, port, "", "0", "60000", "REPLACE", "KEYS", "k", "k").String(); got != "+OK" {
		t.Error("named twice:", got)
	}
	if got := far.Do("GET", "k").String(); got != `"v"` {
		t.Error("named twice, the other server has", got)
	}
}

// TestMigrateLargeValues: values of more than the log of a cluster takes at once arrive there in
// parts. Nothing of them stays here, or there under another name.
func TestMigrateLargeValues(t *testing.T) {
	suite.Long(t, "it sends much data")
	from, to := kit.StartTCP(t, kit.PlainBinary).Client(), kit.StartTrio(t, kit.PlainBinary).Leader()
	c, text := to.Client(), strings.Repeat("x", 1000)
	host, port, _ := net.SplitHostPort(to.Addr)
	push, hset := []string{"RPUSH", "list"}, []string{"HSET", "{hash}1"}
	for i := range 1000 {
		push, hset = append(push, fmt.Sprint(i, text)), append(hset, fmt.Sprint(i), text)
	}
	for i := range 40 {
		from.Do(push...)
		for n := range 1000 {
			hset[2+2*n] = fmt.Sprint(i, "-", n)
		}
		from.Do(hset...)
		for range 10 {
			from.Do("XADD", "stream", "*", "f", strings.Repeat(text, 100))
		}
	}
	from.Do("XGROUP", "CREATE", "stream", "g", "0")
	from.Do("XREADGROUP", "GROUP", "g", "ann", "COUNT", "7", "STREAMS", "stream", ">")
	from.Do("PEXPIRE", "list", "1000000")
	shown := [][]string{
		{"LLEN", "list"}, {"DEBUG", "DIGEST-VALUE", "list"}, {"HLEN", "{hash}1"}, {"DEBUG", "DIGEST-VALUE", "{hash}1"},
		{"XLEN", "stream"}, {"XPENDING", "stream", "g"}, {"XINFO", "GROUPS", "stream"}, {"XRANGE", "stream", "-", "+", "COUNT", "1"},
	}
	var want []string
	for _, words := range shown {
		want = append(want, from.Do(words...).String())
	}
	for _, key := range []string{"list", "{hash}1", "stream"} {
		if got := from.Do("MIGRATE", host, port, key, "0", "60000").String(); got != "+OK" {
			t.Fatalf("%s: %s", key, got)
		}
	}
	for i, words := range shown {
		if got := c.Do(words...).String(); got != want[i] {
			t.Errorf("%v: %.300s\nbefore %.300s", words, got, want[i])
		}
	}
	if left, _ := c.Do("PTTL", "list").Int(); left < 800_000 || left > 1_000_000 {
		t.Errorf("the list has %d ms left", left)
	}
	if here, there := from.Do("DBSIZE").String(), c.Do("DBSIZE").String(); here != ":0" || there != ":3" {
		t.Errorf("%s keys have stayed, and there are %s", here, there)
	}
	from.Do(push...)
	if got := from.Do("MIGRATE", host, port, "list", "0", "60000").String(); !strings.Contains(got, "BUSYKEY") {
		t.Error(got)
	}
}

package script

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

// BenchmarkUnlock is the script by which client libraries release a lock, of somebody else's.
func BenchmarkUnlock(b *testing.B) {
	e := New()
	s, err := e.Load([]byte("if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end"), true)
	if err != nil {
		b.Fatal(err)
	}
	var w resp.Writer
	replies := new(resp.Writer)
	r := Run{Keys: [][]byte{[]byte("lock")}, Args: [][]byte{[]byte("token")}, Limit: 5 * time.Second,
		Replies: replies, Call: func([][]byte) { replies.BulkString("other") }}
	b.ReportAllocs()
	for b.Loop() {
		w.Rewind(0)
		e.Run(s, &r, &w)
	}
}

// BenchmarkJob is what job libraries do in each of their scripts: options packed by the client, and replies that are lists and states.
func BenchmarkJob(b *testing.B) {
	e := New()
	s, err := e.Load([]byte(`
		local options = cmsgpack.unpack(ARGV[1])
		local job = redis.call('hmget', KEYS[1], 'a', 'b', 'c')
		redis.call('hmset', KEYS[1], 'name', options['name'], 'token', options['token'], 'a', job[1])
		return {options['name'], job[2]}`), true)
	if err != nil {
		b.Fatal(err)
	}
	var w resp.Writer
	replies := new(resp.Writer)
	r := Run{Keys: [][]byte{[]byte("job")}, Args: [][]byte{[]byte("\x83\xa4name\xa3job\xa5token\xa50:123\xa4keep\x81\xa5count\x05")}, Limit: 5 * time.Second,
		Replies: replies, Call: func(args [][]byte) {
			w := replies
			if string(args[0]) == "hmset" {
				w.Simple("OK")
				return
			}
			at := w.Begin()
			for range 3 {
				w.BulkString("value")
			}
			w.End(at, 3)
		}}
	b.ReportAllocs()
	for b.Loop() {
		w.Rewind(0)
		e.Run(s, &r, &w)
	}
	if w.Failed > 0 {
		b.Fatal(w.LastError)
	}
}

// BenchmarkFinishJob is the longest script of a job library: it brings all functions that the library has, and uses few of them to note that a job
// is done and to take the next one.
func BenchmarkFinishJob(b *testing.B) {
	var text strings.Builder
	text.WriteString(`
		local call, options = redis.call, cmsgpack.unpack(ARGV[2])`)
	for i := range 30 {
		fmt.Fprintf(&text, `
		local function unused%d(key, id) if call('EXISTS', key) == 1 then call('HSET', key, 'id', id) end end`, i)
	}
	text.WriteString(`
		local function tell(event, id)
			call('XADD', KEYS[4], 'MAXLEN', '~', 10000, '*', 'event', event, 'job', id)
		end
		local function unlock(key)
			if call('GET', key .. ':lock') ~= options['token'] then return false end
			call('DEL', key .. ':lock')
			return true
		end
		local function take(id)
			local key = ARGV[5] .. id
			call('SET', key .. ':lock', options['token'], 'PX', options['lock'])
			call('HMSET', key, 'begun', ARGV[3])
			call('HINCRBY', key, 'attempts', 1)
			tell('active', id)
			return {call('HGETALL', key), id}
		end
		if not unlock(KEYS[1]) then return -1 end
		call('LREM', KEYS[2], -1, ARGV[1])
		call('ZADD', KEYS[3], ARGV[3], ARGV[1])
		call('HSET', KEYS[1], 'result', ARGV[4], 'ended', ARGV[3])
		tell('completed', ARGV[1])
		local next = call('RPOPLPUSH', KEYS[5], KEYS[2])
		return next and take(next) or 0`)
	e := New()
	s, err := e.Load([]byte(text.String()), true)
	if err != nil {
		b.Fatal(err)
	}
	var w resp.Writer
	list := func(words ...string) (list [][]byte) {
		for _, word := range words {
			list = append(list, []byte(word))
		}
		return list
	}
	replies := new(resp.Writer)
	r := Run{Keys: list("jobs:7", "jobs:active", "jobs:done", "jobs:events", "jobs:wait"), Limit: 5 * time.Second,
		Args:    list("7", "\x82\xa5token\xa50:123\xa4lock\xcdu0", "1797929196949", "42", "jobs:"),
		Replies: replies, Call: func(args [][]byte) {
			w := replies
			switch string(args[0]) {
			case "GET":
				w.BulkString("0:123")
			case "SET", "HMSET":
				w.OK()
			case "XADD":
				w.BulkString("1797929196949-0")
			case "RPOPLPUSH":
				w.BulkString("8")
			case "HGETALL":
				w.Array(8)
				for _, word := range []string{"name", "mail", "data", `{"to":"somebody"}`, "begun", "1797929196949", "attempts", "1"} {
					w.BulkString(word)
				}
			default:
				w.Int(1)
			}
		}}
	b.ReportAllocs()
	for b.Loop() {
		w.Rewind(0)
		e.Run(s, &r, &w)
	}
	if w.Failed > 0 || !bytes.HasSuffix(w.Buf, []byte("$1\r\n8\r\n")) {
		b.Fatalf("%q", w.Buf)
	}
}

// BenchmarkLanguage has scripts without commands.
func BenchmarkLanguage(b *testing.B) {
	for name, text := range map[string]string{
		"arithmetic": "local s = 0 for i = 1, 10000 do s = (s + i * 3) % 1009 end return s",
		"texts":      "local n = 0 for i = 1, 1000 do local k = 'job:' .. i .. ':lock' n = n + #k:sub(5):upper() + k:find(':', 5, true) end return n",
		"tables":     "local t = {} for i = 1, 10000 do local k = i % 100 t[k] = (t[k] or 0) + 1 end local n = 0 for _, v in pairs(t) do n = n + v end return n",
		"calls":      "local function f(n) if n < 2 then return n end return f(n - 1) + f(n - 2) end return f(17)",
	} {
		b.Run(name, func(b *testing.B) {
			e := New()
			for b.Loop() {
				if reply := run(e, text, 5*time.Second); reply[0] != ':' {
					b.Fatal(reply)
				}
			}
		})
	}
}

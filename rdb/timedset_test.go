package rdb

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

func timedPayload(t *testing.T, body string, version uint16) []byte {
	t.Helper()
	return seal(unhex(t, strings.ReplaceAll(body, " ", "")), 0, version)
}

// TestTimedSets reads the sets with deadlines of Redis 8.12 and Valkey 10, and writes them again.
// The payloads are made after their sources: no server at hand writes them.
func TestTimedSets(t *testing.T) {
	want := timedPayload(t, "23 0500000000000000 02 01 0161 00 0162", version812)
	for _, payload := range [][]byte{
		want,
		timedPayload(t, "22 0500000000000000 11 11000000 0400 816102 0501 816202 0001 ff", version812),
		timedPayload(t, "18 02 0161 0500000000000000 0162 ffffffffffffffff", 82),
	} {
		v := decode(t, payload)
		if got := show(v); v.Type != Set || got != "a@5 b" || !IsTimedSet(payload) {
			t.Fatalf("%x: %s", payload, got)
		}
		again := AppendTimedSet(nil, 2, 5, func(yield func([]byte, int64) bool) {
			_ = yield(v.Texts[0], v.DeadlinesMS[0]) && yield(v.Texts[1], v.DeadlinesMS[1])
		})
		if !bytes.Equal(again, want) {
			t.Errorf("%x became %x", payload, again)
		}
	}
	if hash := timedPayload(t, "18 0500000000000000 01 01 0161 0162", version74); IsTimedSet(hash) || IsTimedSet(nil) {
		t.Error("a hash of Redis, or nothing, counts as a set")
	}
}

func TestBadTimedSets(t *testing.T) {
	for what, body := range map[string]string{
		"no members":                 "23 0500000000000000 00",
		"a member twice":             "23 0500000000000000 02 01 0161 00 0161",
		"cut off":                    "23 0500000000000000 02 01 0161 00",
		"too late":                   "23 feffffffffff0000 01 02 0161",
		"listpack: no deadline":      "22 0500000000000000 0a 0a000000 0100 816102 ff",
		"listpack: text as deadline": "22 0500000000000000 0d 0d000000 0200 816102 816202 ff",
	} {
		if _, err := Decode(timedPayload(t, body, version812)); !errors.Is(err, ErrFormat) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

package rdb

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
)

// unsummed returns a payload without a checksum.
func unsummed(body string) string { return body + "\x08\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" }

func TestSortedSets(t *testing.T) {
	fromHex := func(text string) string {
		b, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	ziplist := "\x20\x00\x00\x00\x1a\x00\x00\x00\x06\x00" + "\x00\x01a" +
		"\x03\x031.5" + "\x05\x01b" + "\x03\xf3" + "\x02\x01c" + "\x03\x03inf" + "\xff"
	scores := map[string]float64{"a": 1.5, "b": 2, "c": math.Inf(1)}
	members := slices.Sorted(maps.Keys(scores))
	written := AppendSortedSet(nil, 3, func(yield func([]byte, float64) bool) {
		for _, member := range members {
			if !yield([]byte(member), scores[member]) {
				return
			}
		}
	})
	for name, payload := range map[string]string{
		"7.0, few":  fromHex("111c1c000000060081610283312e3504816202020181630283696e6604ff0a0089597f26062da8a1"),
		"7.0, many": fromHex("05030163000000000000f07f016200000000000000400161000000000000f83f0a00c34f9f85b8201a29"),
		"2.6, few":  unsummed("\x0c" + string(rune(len(ziplist))) + ziplist),
		"2.6, many": unsummed("\x03\x03\x01a\x031.5\x01b\x012\x01c\xfe"),
		"ours":      string(written),
	} {
		v, err := Decode([]byte(payload))
		got := map[string]float64{}
		for i, text := range v.Texts {
			got[string(text)] = v.Scores[i]
		}
		if err != nil || v.Type != SortedSet || !maps.Equal(got, scores) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	for name, body := range map[string]string{
		"empty":            "\x03\x00",
		"no number":        "\x03\x01\x01a\xfd",
		"twice":            "\x03\x02\x01a\x011\x01a\x012",
		"text for a score": "\x03\x01\x01a\x01x",
		"cut off":          "\x05\x01\x01a\x00\x00",
		"NaN":              "\x05\x01\x01a" + "\x00\x00\x00\x00\x00\x00\xf8\x7f",
		"no ziplist":       "\x0c\x01x",
		"no listpack":      "\x11\x01x",
	} {
		if v, err := Decode([]byte(unsummed(body))); !errors.Is(err, ErrFormat) {
			t.Errorf("%s: %s, %v", name, fmt.Sprint(v.Texts), err)
		}
	}
}

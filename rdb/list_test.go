package rdb

import (
	"slices"
	"strings"
	"testing"
)

// Payloads of lists with the same elements, which Redis 7.0 has accepted: a ziplist, and a
// quicklist with two ziplists.
const (
	listZiplist   = "0a4084840000007e0000000d00000161030002f102fd02fe0d03feff03c02c0104f090eefe05e000a22f4dffffffff0ae000f2052a010000000a404078787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878430330303705f0206cfbff06006efb70fab58d833e"
	listQuicklist = "0e021e1e000000190000000700000161030002f102fd02fe0d03feff03c02c01ff4071710000006b000000060000f090eefe05e000a22f4dffffffff0ae000f2052a010000000a404078787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878430330303705f0206cfbff070020a13d31b1b0367f"
	listNodes     = "12020105706c61696e020c0c00000002000501816202ff0a00ab4c2cf5a32a6f2b" // a single text, and a listpack
	listOf70      = "1203020e0e000000030081610280010c01ff02c315230d230000000300dfff02c12c029478e00a000115ff020c0c000000010083656e6404ff0a0074231c877a321187"
)

func TestLists(t *testing.T) {
	all := []string{"a", "", "0", "12", "13", "-1", "300", "-70000", "-3000000000", "5000000000", strings.Repeat("x", 64), "007", "-300000"}
	for payload, want := range map[string][]string{
		listZiplist: all, listQuicklist: all, listNodes: {"plain", "5", "b"},
		listOf70: {"a", "", "12", "-1", "300", strings.Repeat("x", 20), "end"},
	} {
		v := decode(t, unhex(t, payload))
		if v.Type != List || !slices.EqualFunc(v.Texts, want, func(b []byte, s string) bool { return string(b) == s }) {
			t.Errorf("%.40s: %q, want %q", payload, v.Texts, want)
		}
		at := -1
		again := decode(t, AppendList(nil, len(v.Texts), func() []byte {
			at++
			return v.Texts[at]
		}))
		if !slices.EqualFunc(again.Texts, v.Texts, slices.Equal) {
			t.Errorf("%q became %q", v.Texts, again.Texts)
		}
	}
	// empty, cut off, no ziplist, no node, unknown node
	for _, payload := range []string{"0100", "010261", "0a0100", "0e00", "12010303616263"} {
		if _, err := Decode(seal(unhex(t, payload), 0, newest)); err == nil {
			t.Errorf("%s is taken", payload)
		}
	}
}

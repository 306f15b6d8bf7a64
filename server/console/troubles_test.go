package console

import (
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/groups"
)

func TestHeldForCountsFromTheDelivery(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1d")
	for _, reader := range []string{"a WITHRECEIPTS", "b WITHRECEIPTS", "plain", "a WITHRECEIPTS"} {
		r.do("XADD s 1-* f v", "XREADGROUP GROUP g "+reader+" STREAMS s >")
	}
	text := at(at(r.do("XPENDING s g 1-3 + 1 a WITHRECEIPTS"), 0), 4).Text
	r.do("XDELIVERY s g EXTEND IDS 1 1-3 " + string(text))
	receipt, _ := groups.ParseReceipt(text)
	r.now = time.UnixMilli(receipt.AtMS).Add(9 * time.Hour) // the server's idle times stay short
	if page := r.page("group?key=s&group=g"); strings.Count(page, `"n">9 h `) != 3 {
		t.Error(page)
	}
}

func TestListShowsEveryTrouble(t *testing.T) {
	r := newRig(t)
	keys := r.do("XPARTITIONS orders 2")
	dead, late := textOf(at(keys, 0)), textOf(at(keys, 1))
	r.do("XADD "+dead+" 1 f v", "XGROUP CREATE "+dead+" g 0 RETRY yes", "XREADGROUP GROUP g w STREAMS "+dead+" >",
		"XNACK "+dead+" g FATAL IDS 1 1", "XADD "+late+" 1500000000000 f v", "XGROUP CREATE "+late+" g 0")
	for _, path := range []string{"queues", "queues?partitions=each"} {
		r.wantIn(r.page(path), ">dead letters<", ">no consumers<", ">falling behind<")
	}
}

func TestResumeLeavesTheGroupToPolicies(t *testing.T) {
	r := newRig(t)
	want := func(paused string) {
		t.Helper()
		if got := textOf(named(r.do("XGROUP CFGGET jobs:a g"), "PAUSED")); got != paused {
			t.Errorf("PAUSED is %s", got)
		}
	}
	r.do("XGROUP CREATE jobs:a g 0 MKSTREAM PAUSED yes")
	r.request("POST do?do=resume&key=jobs:a&group=g", "")
	want("no")
	r.do("XPOLICY SET 00-pause MATCH jobs:* PAUSED yes")
	want("yes")
	r.request("POST do?do=resume&key=jobs:a&group=g", "")
	want("no")
}

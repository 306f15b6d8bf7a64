package clusterctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/admin"
)

func TestSplitPlans(t *testing.T) {
	const uneven = "0-4999 5001-16383|5000"
	only := func(first, last int) slots.Set { return slots.Set{{First: first, Last: last}} }
	for _, tt := range []struct {
		shards string
		wish   SplitRequest
		want   string
	}{
		{"0-16383", SplitRequest{Shard: 1}, "1>2 8192-16383;"},
		{"0-16383", SplitRequest{Shards: 5}, "1>2 8192-16383;1>3 4096-8191;2>4 12288-16383;1>5 2048-4095;"},
		{"0-16383", SplitRequest{Slots: only(7, 7)}, "1>2 7-7;"},
		{"0-16383", SplitRequest{Shard: 2}, "there is no shard 2"},
		{"0-1 3-4 6-7|2|5|8-16383", SplitRequest{Shard: 1}, "1>5 6-7;"},
		{uneven, SplitRequest{Shard: 1}, "1>3 8192-16383;"},
		{uneven, SplitRequest{Shard: 2}, "shard 2 has only slot 5000"},
		{uneven, SplitRequest{Shard: 1, Slots: only(5000, 5000)}, "the slots 5000-5000 already form shard 2"},
		{uneven, SplitRequest{Shard: 2, Slots: only(1, 2)}, "the slots 1-2 are in shard 1"},
		{uneven, SplitRequest{Slots: only(4000, 6000)}, "cannot split: the slots are in several shards"},
		{uneven, SplitRequest{Shards: 2}, "the cluster has 2 shards already"},
		{uneven, SplitRequest{Shards: 1}, "the cluster has 2 shards, and shards never merge"},
	} {
		var status admin.ClusterStatus
		for text := range strings.SplitSeq(tt.shards, "|") {
			status.Shards = append(status.Shards, admin.ClusterStatusShard{Slots: text})
		}
		m, err := shardMapOf(&status)
		if err != nil {
			t.Fatal(err)
		}
		steps, got, err := m.plan(tt.wish)
		for _, s := range steps {
			got += fmt.Sprintf("%d>%d %s;", s.from, s.to, s.slots())
		}
		if got != tt.want && (err == nil || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%s, %+v: %q, %v", tt.shards, tt.wish, got, err)
		}
	}
}

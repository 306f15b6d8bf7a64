package clusters

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// A client without cluster support, at a follower, notices nothing of two splits.
func TestForwardedClientsThroughSplits(t *testing.T) {
	suite.Long(t, "server/executor has the cases of a split")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, append(kit.PatientNodes(), "--cluster-forward", "yes")...)
	at := c.Follower()
	operator, writer, reader := at.Client(), at.Client(), at.Client()
	for _, words := range [][]string{
		{"XGROUP", "CREATE", "{foo}s", "g", "$", "MKSTREAM"},
		{"XPOLICY", "SET", "kept", "MATCH", "x*", "MAXLEN", "5"},
		{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('up', function(k) return redis.call('incr', k[1]) end)"},
		{"CLUSTER", "SLOTRULES", "ON"},
	} {
		if err := operator.Do(words...).Err(); err != nil {
			t.Fatalf("%v: %v", words, err)
		}
	}
	reader.Send("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "{foo}s", ">")
	count := int64(0)
	for i, slots := range [][2]string{{"8192", "16383"}, {"12182", "12182"}} { // foo is in slot 12182
		operator.Send("CLUSTER", "SPLIT", slots[0], slots[1], "FORCE")
		kit.Until(t, "the split has ended", func() bool {
			writer.Send("INCR", "b")
			writer.Send("FCALL", "up", "1", "foo")
			count++
			for range 2 {
				v := writer.Read()
				if n, _ := v.Int(); n != count {
					t.Fatalf("write %d got %v", count, v)
				}
			}
			s := at.ClusterStatus(t)
			return len(s.Shards) == i+2 && s.Split == nil
		})
		if v := operator.Read(); v.Err() != nil {
			t.Fatal(v)
		}
	}
	writer.Do("XADD", "{foo}s", "1-1", "f", "v")
	if got := reader.Read().String(); !strings.Contains(got, "1-1") {
		t.Errorf("the blocked reader got %s", got)
	}
	if got := writer.Do("XPOLICY", "LIST").String(); !strings.Contains(got, "kept") {
		t.Errorf("the policies are %s", got)
	}
	firsts := ""
	for _, r := range operator.Do("CLUSTER", "SLOTS").Elems {
		firsts += r.Elems[0].String()
	}
	if firsts != ":0:8192:12182:12183" {
		t.Errorf("the ranges begin at %s", firsts)
	}
}

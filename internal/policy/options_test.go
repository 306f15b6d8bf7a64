package policy

import (
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for _, c := range []struct {
		option Option
		given  string
		want   string // canonical form of given, or the beginning of an error
	}{
		{MaxLen, "1000", "1000"},
		{MaxLen, "007", "7"},
		{MaxLen, "0", "0"},
		{MaxLen, "1k", "ERR MAXLEN cannot be '1k': it takes a number from 0 to 1000000000000000"},
		{MaxLen, "-1", "ERR MAXLEN cannot be '-1'"},
		{MaxLen, "1000000000000001", "ERR MAXLEN"},
		{MaxAge, "60s", "1m"},
		{MaxAge, "90S", "90s"},
		{MaxAge, "48h", "2d"},
		{MaxAge, "1500ms", "1500ms"},
		{MaxAge, "0", "0"},
		{MaxAge, "0s", "0"},
		{MaxAge, "36500d", "36500d"},
		{MaxAge, "36501d", "ERR MAXAGE"},
		{MaxAge, "9223372036854775807d", "ERR MAXAGE"},
		{MaxAge, "60", "ERR MAXAGE cannot be '60': it takes a duration such as 500ms, 30s, 10m, 12h or 7d, at most 36500d, or 0"},
		{MaxAge, "1.5s", "1500ms"},
		{MaxAge, "s", "ERR MAXAGE"},
		{MaxAge, "", "ERR MAXAGE"},
		{MaxBytes, "1024", "1kb"},
		{MaxBytes, "1500", "1500"},
		{MaxBytes, "2048MB", "2gb"},
		{MaxBytes, "1k", "ERR MAXBYTES cannot be '1k': it takes a size such as 65536, 64kb, 10mb or 1gb, at most 1048576gb"},
		{TrimMode, "acked", "ACKED"},
		{TrimMode, "all", "ERR TRIMMODE cannot be 'all': it takes KEEPREF, DELREF or ACKED"},
		{DeleteAcked, "YES", "yes"},
		{DeleteAcked, "1", "ERR DELETEACKED cannot be '1': it takes yes or no"},
		{Overflow, "reject", "REJECT"},
		{DelayField, "", ""},
		{DelayField, "In", "In"},
		{Backoff, "1000ms,60s,0", "1s,1m,0"},
		{
			Backoff,
			"1s,",
			"ERR BACKOFF cannot be '1s,': " +
				"it takes durations such as 500ms, 30s, 10m, 12h or 7d with commas between them: 1s,10s,1m (at most 64)",
		},
		{Backoff, strings.Repeat("1s,", maxDurations-1) + "1s", strings.Repeat("1s,", maxDurations-1) + "1s"},
		{Backoff, strings.Repeat("1s,", maxDurations) + "1s", "ERR BACKOFF"},
		{Rate, "0100/60S", "100/1m"},
		{Rate, "0", "0"},
		{
			Rate,
			"100",
			"ERR RATE cannot be '100': it takes a number from 1 to 1000000000000000 and a duration, such as 100/1s or 5/10m, or 0",
		},
		{Rate, "100/s", "100/1s"},
		{Rate, "100/0", "ERR RATE"},
		{KeyRate, "0/1s", "ERR KEYRATE"},
		{DeadLetters, "failed", "failed"},
		{DeadLetters, "", "ERR DLQ cannot be '': it takes a text of 1 to 1024 bytes"},
		{DeadLetters, strings.Repeat("x", maxText+1), "ERR DLQ"},
	} {
		got, err := c.option.Parse([]byte(c.given))
		if err != nil {
			got = err.Error()[:min(len(err.Error()), len(c.want))]
		}
		if got != c.want {
			t.Errorf("%s %q: %q, want %q", c.option, c.given, got, c.want)
		}
	}
}

// TestDefaults: default values are in canonical form, and each option is found by its name.
func TestDefaults(t *testing.T) {
	for o := range Option(numOptions) {
		r := o.Row()
		if text, err := o.Parse([]byte(r.Default)); err != nil || text != r.Default {
			t.Errorf("the default of %s, %q, is read as %q, %v", o, r.Default, text, err)
		}
		if found, ok := Find([]byte(strings.ToLower(r.Name))); !ok || found != o {
			t.Errorf("%s is not found by its name", o)
		}
		if r.What == "" || r.Takes() == "" {
			t.Errorf("%s is not explained", o)
		}
	}
}

// TestLaterOption: the row of each option that came after 0.2.0 names the feature level that brings
// it. Older members of a cluster stop at an option that they do not know, so the cluster refuses it
// until all members have this level.
func TestLaterOption(t *testing.T) {
	second := []Option{
		MaxLen, MaxAge, MaxBytes, TrimMode, DeleteAcked, GroupIdle, Overflow,
		DelayField, Visibility, Backoff, MaxDeliver, DeadLetters, ConsumerTTL,
	}
	for o := range Option(numOptions) {
		if since := o.Row().Since; slices.Contains(second, o) != (since == 0) || since == 1 || since == 2 {
			t.Errorf("the row of %s has Since: %d, want the feature level that brings "+
				"the option (cluster.FeatureLevel), and 0 for those of 0.2.0", o, since)
		}
	}
}

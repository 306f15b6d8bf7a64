package machine

import (
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/totals"
	"github.com/streamd/streamd/tests/suite"
)

// counted is an entry of the naive model of a total.
type counted struct {
	ms     int64
	by     string
	amount *big.Rat // nil: no number
}

// naiveResults computes all results of a total that was set at beganMS from the list of its
// entries.
func naiveResults(entries []counted, beganMS, windowMS, everyMS, nowMS int64) (results []string) {
	for end := beganMS/everyMS*everyMS + everyMS; end <= nowMS; end += everyMS {
		rows := map[string][]counted{}
		for _, e := range entries {
			if end-windowMS <= e.ms && e.ms < end {
				rows[e.by] = append(rows[e.by], e)
			}
		}
		for _, by := range slices.Sorted(maps.Keys(rows)) {
			var amounts []*big.Rat
			sum, least := new(big.Rat), ""
			for _, e := range rows[by] {
				if e.amount != nil {
					amounts = append(amounts, e.amount)
					sum.Add(sum, e.amount)
				}
			}
			if len(amounts) > 0 {
				least = slices.MinFunc(amounts, (*big.Rat).Cmp).String()
			}
			results = append(results, fmt.Sprint(max(end-windowMS, beganMS), end,
				" "+by+" ", len(rows[by]), sum, " "+least+" ", len(rows[by])-len(amounts)))
		}
	}
	return results
}

var totalResult = regexp.MustCompile(`"from", "(\d+)", "to", "(\d+)", "region", "(\w*)", ` +
	`"count", "(\d+)", "sum", "(\S+)", "min", "(\S*)", "avg", "\S*", "skipped", "(\d+)"`)

func (d *dialogue) totalResults() (results []string) {
	for _, m := range totalResult.FindAllStringSubmatch(d.do("XRANGE out - +"), -1) {
		for _, i := range []int{5, 6} {
			if n, ok := new(big.Rat).SetString(m[i]); ok {
				m[i] = n.String()
			}
		}
		results = append(results, strings.Join(m[1:], " "))
	}
	return results
}

// TestTotalsModel: the results are those of a naive model, through restarts and outages. Deleting
// entries takes nothing back.
func TestTotalsModel(t *testing.T) {
	for seed := range uint64(suite.Pick(20, 60)) {
		d, r := newRealDialogue(t), rand.New(rand.NewPCG(seed, 3))
		d.nowMS += r.Int64N(100)
		beganMS, everyMS := d.nowMS, oneOf[int64](r, 10, 25)
		windowMS := everyMS * oneOf[int64](r, 1, 1, 3, 10)
		d.do(fmt.Sprintf("XTOTAL SET s n WINDOW %dms EVERY %dms BY region SUM amount MIN amount FILTER .type!='test' TO out",
			windowMS, everyMS))
		var entries []counted
		for range 200 {
			switch n := r.IntN(20); {
			case n < 12:
				delayMS, kind := oneOf[int64](r, 0, 0, 0, 7, 40), oneOf(r, "paid", "paid", "test")
				by, amount := oneOf(r, "eu", "us", "ap", ""), oneOf(r, "0.1", "0.20", "-7", "1e3", "9223372036854775807", "many")
				d.do(fmt.Sprintf("XADD s DELAY %dms * type %s amount %s%s",
					delayMS, kind, amount, map[bool]string{true: " region " + by}[by != ""]))
				value, _ := new(big.Rat).SetString(amount)
				if kind != "test" {
					entries = append(entries, counted{d.nowMS + delayMS, by, value})
				}
			case n < 17:
				d.sleep(r.Int64N(12))
			case n == 17:
				d.do("XTRIM s MAXLEN 1")
			case n == 18:
				d.restore()
			default:
				d.nowMS += r.Int64N(200) // an outage
				d.catchUp()
			}
		}
		d.sleep(1000)
		got, want := d.totalResults(), naiveResults(entries, beganMS, windowMS, everyMS, d.nowMS)
		if _, due := d.m.NextStreamDue(); due || !slices.Equal(got, want) {
			t.Fatalf("seed %d: something is due (%v), or\n got %q\nwant %q", seed, due, got, want)
		}
	}
}

// TestTotalTimes: an id in a window that has ended counts in the open one, and so does an id that
// is no time. An id in the future waits for its window.
func TestTotalTimes(t *testing.T) {
	newRealDialogue(t).run([][2]string{
		{`XTOTAL SET s n WINDOW 1s EVERY 1s TO out`},
		{`SLEEP 5500`},
		{`XADD s 7-0 f counter`},
		{`XADD s 1830297601000-0 f past`},
		{`XADD s 1830297609000-0 f future`},
		{`XTOTAL NOW s n`, `*1[*6["from", "1830297605000", "to", "1830297606000", "count", "2"]]`},
		{`SLEEP 499`},
		{`XLEN out`, `:0`},
		{`SLEEP 5000`},
		{
			`XRANGE out - +`,
			`*2[*2["1830297606000-0", …"count", "2"]], *2["1830297610000-0", ` +
				`*6["from", "1830297609000", "to", "1830297610000", "count", "1"]]]`,
		},
	})
}

// TestTotalOfManyValues: further values count under `other`, and a window ends in several ops.
func TestTotalOfManyValues(t *testing.T) {
	d := newRealDialogue(t)
	d.do(`XTOTAL SET s n WINDOW 1s EVERY 1s BY k TO out`)
	d.addKeyed(totals.MaxValues+5, func(i int) string { return fmt.Sprint("z", i) })
	d.nowMS += 1000
	d.apply(&Op{Logged: Logged{Kind: StreamDue, Key: []byte("s"), AtMS: d.nowMS, N: [4]int64{100}}})
	d.restore()
	d.run([][2]string{
		{`XLEN out`, `:100`},
		{`XADD s * k z0`},
		{`SLEEP 1`},
		{`XLEN out`, `:10001`},
		{`XRANGE out - + COUNT 1`, `…"k", "other", "count", "5"]]]`},
		{`XTOTAL NOW s n`, `*1[…"k", "z0", "count", "1"]]`},
	})
}

// TestLostResults: results that no stream can take are counted and reported.
func TestLostResults(t *testing.T) {
	d := newRealDialogue(t)
	d.run([][2]string{{`XTOTAL SET s n WINDOW 1s EVERY 1s TO out`}, {`XADD s * f v`}, {`SET out text`}, {`SLEEP 1000`}})
	if !slices.Contains(d.heard, "t:xtotal-lost s") {
		t.Errorf("heard %q", d.heard)
	}
	d.run([][2]string{{`XCFGGET s`, `…"lost-results", :1,…`}})
}

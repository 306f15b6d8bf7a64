package machine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/stream"
)

// runsOf returns the times of the entries of a stream.
func (d *dialogue) runsOf(key string) (times []int64) {
	for c := d.m.StreamAt(0, []byte(key)).Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
		times = append(times, int64(c.ID().MS))
	}
	return times
}

// naiveRule is a rule of cron beside a function that says the same.
type naiveRule struct {
	text  string
	fixed bool // the hours are fixed
	shows func(c clockFace) bool
}

// clockFace is what a calendar and a clock on the wall show.
type clockFace struct {
	month, day, weekday, hour, minute int
}

var naiveRules = []naiveRule{
	{"0 9 * * 1-5", true, func(c clockFace) bool { return c.minute == 0 && c.hour == 9 && c.weekday%6 != 0 }},
	{"30 2 * * *", true, func(c clockFace) bool { return c.minute == 30 && c.hour == 2 }},
	{"15,45 1-3 * * SUN", true, func(c clockFace) bool { return c.minute%30 == 15 && c.hour >= 1 && c.hour <= 3 && c.weekday == 0 }},
	{"0 0 13,29 feb-oct fri", true, func(c clockFace) bool {
		return c.minute+c.hour == 0 && c.month >= 2 && c.month <= 10 && (c.day == 13 || c.day == 29 || c.weekday == 5)
	}},
	{"*/20 * * * 7", false, func(c clockFace) bool { return c.minute%20 == 0 && c.weekday == 0 }},
	{"10 */2 * * *", false, func(c clockFace) bool { return c.minute == 10 && c.hour%2 == 0 }},
}

// naiveRuns goes through a period minute by minute. A rule with fixed hours runs when the clock
// first reaches or passes its time. Other rules run whenever the clock shows their time.
func naiveRuns(zone *time.Location, fromMS, toMS int64) (runs [][]int64) {
	runs = make([][]int64, len(naiveRules))
	minuteOnClock := func(ms int64) int64 {
		_, offset := time.UnixMilli(ms).In(zone).Zone()
		return (ms/1000 + int64(offset)) / 60
	}
	reached := minuteOnClock(fromMS)
	for ms := fromMS + 60_000; ms <= toMS; ms += 60_000 {
		now := minuteOnClock(ms)
		for minute := min(reached+1, now); minute <= now; minute++ {
			t := time.Unix(minute*60, 0).UTC()
			face := clockFace{int(t.Month()), t.Day(), int(t.Weekday()), t.Hour(), t.Minute()}
			for i, rule := range naiveRules {
				counts := rule.fixed && minute > reached || !rule.fixed && minute == now
				if counts && rule.shows(face) && !slices.Contains(runs[i][max(len(runs[i])-1, 0):], ms) {
					runs[i] = append(runs[i], ms)
				}
			}
		}
		reached = max(reached, now)
	}
	return runs
}

// TestYearOfSchedules: a leap year in four time zones has the runs of a naive calendar.
func TestYearOfSchedules(t *testing.T) {
	const yearMS = 366 * 24 * 3600 * 1000
	for _, name := range []string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kathmandu"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		d := newRealDialogue(t)
		for i, rule := range naiveRules {
			d.do(fmt.Sprintf("XSCHEDULE SET s%d n CRON %q TZ %s * f v", i, rule.text, name))
		}
		for range 12 {
			d.sleep(yearMS / 12)
			d.restore()
		}
		for i, want := range naiveRuns(zone, realTimeMS, d.nowMS) {
			if got := d.runsOf(fmt.Sprint("s", i)); !slices.Equal(got, want) || len(want) < 50 {
				t.Errorf("%s in %s: %d runs, want %d", naiveRules[i].text, name, len(got), len(want))
			}
		}
	}
}

// TestMissedRunsModel: after outages and jumps of the clock, the runs of the last minute take
// place, and of older ones the newest or none. No run takes place twice.
func TestMissedRunsModel(t *testing.T) {
	for seed := range uint64(24) {
		r, d := rand.New(rand.NewPCG(seed, 3)), newRealDialogue(t)
		rule, every := "EVERY 7s", int64(7000)
		if seed%2 == 0 {
			rule, every = `CRON "* * * * *"`, 60_000
		}
		makesUp, until := seed%4 < 2, realTimeMS+r.Int64N(200_000_000)
		set := fmt.Sprintf("XSCHEDULE SET s n %s UNTIL %d MISSED %s * f ", rule, until, map[bool]string{true: "yes", false: "no"}[makesUp])
		d.do(set + "v")
		var want []int64
		next, missed := realTimeMS/every*every+every, int64(0)
		for range 30 {
			d.nowMS += oneOf[int64](r, -100_000, 1, 5000, 60_000, 130_000, 20_000_000)
			for ; next <= min(d.nowMS, until); next += every {
				if isNewest := next+every >= d.nowMS-60_000 || next+every > until; next >= d.nowMS-60_000 || makesUp && isNewest {
					want = append(want, next)
				} else {
					missed++
				}
			}
			d.catchUp()
			if next <= until && len(want) > 0 && want[len(want)-1] == next-every {
				d.do(set + oneOf(r, "v", "w"))
			}
		}
		got := d.runsOf("s")
		counted := d.m.StreamAt(0, []byte("s")).Stream.Counted().Missed
		if !slices.Equal(got, want) || counted != missed {
			t.Errorf("seed %d: runs %v, %d missed; want %v, %d", seed, got, counted, want, missed)
		}
	}
}

// TestReplicasTakeTimesFromTheLog: a replica does not compute when a schedule runs, so other time
// zone data changes nothing.
func TestReplicasTakeTimesFromTheLog(t *testing.T) {
	d := newRealDialogue(t)
	d.known = 0
	set := parseLine(t, `XSCHEDULE SET s n CRON "0 9 * * *" * f v`)
	set.Consumer = []byte("Not/Known") // a time zone that only the leader knows
	set.AtMS, set.Numbers = d.nowMS, []int64{realTimeMS + 5, 0}
	d.apply(set)
	d.apply(&Op{
		Logged: Logged{
			Kind:    StreamDue,
			Key:     []byte("s"),
			AtMS:    d.nowMS + 5,
			N:       [4]int64{10},
			Numbers: []int64{realTimeMS + 77, 0},
		},
	})
	d.run([][2]string{{`XSCHEDULE LIST s`, `*1[*7["n", "0 9 * * *", "Not/Known", :1830297600077, :1830297600005, "1830297600005-…", :0]]`}})
}

// TestScheduleLimit: the limit counts the schedules of all streams, and follows their keys.
func TestScheduleLimit(t *testing.T) {
	d := newRealDialogue(t)
	for i := range 10_000 {
		d.do(fmt.Sprintf("XSCHEDULE SET s%d n%d EVERY 1h * f v", i%5000, i))
	}
	d.apply(&Op{Logged: Logged{Kind: Rename, Key: []byte("s0"), Group: []byte("moved"), AtMS: d.nowMS}})
	d.apply(&Op{Logged: Logged{Kind: Copy, Key: []byte("s1"), Group: []byte("copy"), AtMS: d.nowMS, N: [4]int64{-1}}})
	d.restore()
	d.run([][2]string{
		{`XSCHEDULE SET new n EVERY 1h * f v`, `-ERR there are 10000 schedules: XSCHEDULE DEL removes one`},
		{`XSCHEDULE SET moved n0 EVERY 2h * f v`},
		{`XSCHEDULE DEL s1 n1`},
		{`XSCHEDULE DEL s1 n5001`},
		{`DEL s2`},
		{`SET s3 text`},
	})
	if n := d.m.NumSchedules(); n != 10_000-6 {
		t.Errorf("%d schedules", n)
	}
}

func TestScheduleReset(t *testing.T) {
	const hour, month = 3_600_000, 30 * 24 * 3_600_000
	d := newRealDialogue(t)
	d.do("XSCHEDULE SET s hourly EVERY 1h * f v")
	d.do("XSCHEDULE SET s seldom EVERY 36500d * f v")
	d.nowMS += month
	d.catchUp()
	d.do("XSCHEDULE SET s new CRON @hourly * f v")
	d.run([][2]string{{"XSCHEDULE RESET s", ":0"}})
	d.nowMS -= month
	before := len(d.runsOf("s"))
	d.run([][2]string{{"XSCHEDULE RESET s", ":2"}, {"XSCHEDULE RESET s", ":0"}})
	d.do("XSCHEDULE SET s hourly EVERY 1h * f changed")
	d.nowMS += hour
	d.catchUp()
	if runs := d.runsOf("s"); len(runs) != before+2 || !slices.IsSorted(runs) {
		t.Errorf("%d runs before, now %v", before, runs)
	}
}

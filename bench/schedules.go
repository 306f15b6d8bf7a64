package bench

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
)

// scheduleLoads returns the load for schedules.
func scheduleLoads() []Load {
	return []Load{
		{
			Name:    "schedules",
			make:    func(j *job) (work, error) { return &schedules{job: *j}, nil },
			Summary: "run many schedules EVERY 1s, and measure how late their entries reach a reader",
			Details: `The schedules are those of one stream. A connection waits in XREAD, and checks that no run is
missing or there twice. An op is a run. Latency counts from the time of a run, so the server must
have the same clock.`,
			Entries: "schedules",
			Uses:    []string{"entries", "count"},
			Default: defaults(func(s *Spec) {
				s.Shape, s.Entries, s.Count, s.Warm, s.Measure = Shape{}, 10_000, 1000, time.Second, 5*time.Second
			}),
		},
	}
}

// schedules is the load "schedules", and its connection.
type schedules struct {
	job
	link
	nextMS []int64 // time of the next run, by schedule
	last   entryID
	buf    []byte
	left   int // entries of the reply that are still missing
}

const scheduleEveryMS = 1000

func (s *schedules) prepare() error {
	for i := range s.spec.Entries {
		n := strconv.FormatInt(seqBase+i, 10)
		next, err := s.admin.number("XSCHEDULE", "SET", key(0), n, "EVERY", "1s", "*", "n", n)
		if err != nil {
			return err
		}
		s.nextMS = append(s.nextMS, next)
	}
	return nil
}

func (s *schedules) scripts() []script  { return []script{s} }
func (s *schedules) unfinished() string { return "" }

func (s *schedules) next(int64) []byte {
	if s.meter.stopping {
		return nil
	}
	s.buf = resp.AppendRequest(s.buf[:0], "XREAD", "COUNT", strconv.Itoa(s.spec.Count), "BLOCK", "0", "STREAMS", key(0), s.last.String())
	return s.buf
}

// Lines of the head of a reply, and of an entry with one field.
const (
	readHeadLines  = 5
	runEntryLines  = 8
	runIDLine      = 2
	runNumberLine  = 7
	readLengthLine = 4
)

func (s *schedules) hear(_ int64, b []byte) (used int, answered bool, err error) {
	var lines [runEntryLines][]byte
	if s.left == 0 {
		if len(b) > 0 && b[0] != '*' {
			return 0, false, unexpected(b, "entries")
		}
		if used = cutLines(b, lines[:readHeadLines]); used == 0 {
			return 0, false, nil
		}
		s.left, _ = strconv.Atoi(string(lines[readLengthLine][1:]))
	}
	for now := time.Now(); s.left > 0; s.left-- {
		size := cutLines(b[used:], lines[:])
		if size == 0 {
			return used, false, nil
		}
		id, _ := parseID(lines[runIDLine])
		n, _ := resp.ParseInt(lines[runNumberLine])
		n -= seqBase
		if n < 0 || n >= s.spec.Entries || int64(id.ms) != s.nextMS[n] {
			return 0, false, fmt.Errorf("run %v of schedule %d is not the next one", id, n)
		}
		s.meter.record(int64(now.Sub(time.UnixMilli(s.nextMS[n]))))
		s.meter.ops++
		s.nextMS[n] += scheduleEveryMS
		s.last, used = id, used+size
	}
	return used, true, nil
}

// cutLines fills lines from the start of b, and returns their size. It returns 0 if b has too few.
func cutLines(b []byte, lines [][]byte) int {
	rest := b
	for i := range lines {
		line, after, whole := bytes.Cut(rest, []byte("\r\n"))
		if !whole {
			return 0
		}
		lines[i], rest = line, after
	}
	return len(b) - len(rest)
}

func (s *schedules) verify(*Result) error {
	if slices.Max(s.nextMS)-slices.Min(s.nextMS) > scheduleEveryMS {
		return errors.New("some schedules have stopped running")
	}
	return nil
}

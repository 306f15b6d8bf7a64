package main

import (
	"errors"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/policy"
)

// parseDuration reads the durations of Go, and those of the server, which also knows days and
// weeks.
func parseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if strings.HasSuffix(text, "M") && !strings.HasPrefix(text, "P") {
		return 0, errors.New("write m for minutes, or 30d for a month")
	}
	ms, err := policy.ParseDuration("", []byte(text))
	if err != nil {
		return 0, errors.New("give a number with a unit, such as 500ms, 30s, 10m, 12h or 7d")
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// durationFlag is the value of a flag that parseDuration reads.
type durationFlag time.Duration

func newDurationFlag(d *time.Duration, initial time.Duration) *durationFlag {
	*d = initial
	return (*durationFlag)(d)
}

func (*durationFlag) Type() string { return "duration" }

func (f *durationFlag) Set(text string) error {
	d, err := parseDuration(text)
	*f = durationFlag(d)
	return err
}

func (f *durationFlag) String() string {
	if *f == 0 {
		return "0" // the help leaves this default out
	}
	return time.Duration(*f).String()
}

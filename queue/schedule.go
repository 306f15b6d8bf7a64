package queue

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// Rule says when a schedule adds its message. [Every] and [Cron] make one.
type Rule struct{ words []any }

// Every is the rule for all multiples of d since 1970. The least d is 10 milliseconds.
func Every(d time.Duration) Rule { return Rule{[]any{"EVERY", formatDuration(d)}} }

// Cron is a rule of crontab, such as "0 9 * * 1-5", in a time zone such as "Europe/Berlin". An
// empty zone is UTC.
func Cron(rule, zone string) Rule {
	if zone == "" {
		return Rule{[]any{"CRON", rule}}
	}
	return Rule{[]any{"CRON", rule, "TZ", zone}}
}

// ScheduleOption is an option of [Queue.Schedule].
type ScheduleOption func(*scheduleOptions)

type scheduleOptions struct{ noOverlap bool }

// NoOverlap leaves a run out while a group has not finished the last one.
func NoOverlap() ScheduleOption { return func(o *scheduleOptions) { o.noOverlap = true } }

// Schedule lets the server add a message by a rule, and returns the time of the next run. It
// replaces a schedule of this name only if that differs, so every instance of a service may call it
// at its start. It retries as [Queue.Add] does.
func (q *Queue) Schedule(
	ctx context.Context, name string, rule Rule, fields Fields, options ...ScheduleOption,
) (next time.Time, err error) {
	if len(fields) == 0 || rule.words == nil {
		return next, fmt.Errorf("schedule %q in %s: a schedule needs a rule and at least one field", name, q.stream)
	}
	var o scheduleOptions
	for _, set := range options {
		set(&o)
	}
	args := append([]any{"xschedule", "set", q.stream, name}, rule.words...)
	if o.noOverlap {
		args = append(args, "OVERLAP", "no")
	}
	reply, err := q.do(ctx, writeVerdicts, 2, fields.appendTo(args)...)
	if err != nil {
		return next, fmt.Errorf("schedule %q in %s: %w", name, q.stream, err)
	}
	return time.UnixMilli(as[int64](reply)), nil
}

// Unschedule deletes a schedule, and reports whether it found one. It retries as [Queue.Add] does.
func (q *Queue) Unschedule(ctx context.Context, name string) (bool, error) {
	reply, err := q.do(ctx, writeVerdicts, 2, "xschedule", "del", q.stream, name)
	if err != nil && !redis.HasErrorPrefix(err, "no such key") {
		return false, fmt.Errorf("unschedule %q in %s: %w", name, q.stream, err)
	}
	return reply == int64(1), nil
}

package queue

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// fakeHook answers the commands of this package for a FakeClient.
type fakeHook struct{ f *FakeClient }

func (fakeHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h fakeHook) ProcessHook(redis.ProcessHook) redis.ProcessHook { return h.process }

func (h fakeHook) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) (first error) {
		for _, cmd := range cmds {
			cmd.SetErr(h.process(ctx, cmd))
			if first == nil {
				first = cmd.Err()
			}
		}
		return first
	}
}

// fakeError is an error reply, so no call retries it.
type fakeError string

func (e fakeError) Error() string { return "FAKE " + string(e) }
func (fakeError) RedisError()     {}

const errNotFaked = fakeError("a FakeClient answers only the calls of package queue")

func (h fakeHook) process(_ context.Context, cmder redis.Cmder) error {
	cmd, ok := cmder.(*redis.Cmd)
	if !ok {
		return errNotFaked
	}
	for _, arg := range cmd.Args() {
		if g, ok := arg.(*gate); ok {
			if _, err := g.MarshalBinary(); err != nil {
				return err
			}
		}
	}
	h.f.mu.Lock()
	defer h.f.mu.Unlock()
	reply, err := h.f.answer(wordsOf(cmd.Args()))
	cmd.SetVal(reply)
	return err
}

func wordsOf(args []any) []string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = fmt.Sprint(arg)
	}
	return words
}

// answer and the methods below run under the mutex.
func (f *FakeClient) answer(words []string) (reply any, err error) {
	is := func(n int, beginning ...string) bool {
		return len(words) >= n && slices.EqualFunc(words[:len(beginning)], beginning, strings.EqualFold)
	}
	switch {
	case is(2, "xadd"):
		return f.xadd(words[1], words[2:])
	case is(5, "eval", cancelScript):
		return f.cancel(words[3], words[4]), nil
	case is(3, "xtrace"):
		return f.xtrace(words[1], words[2]), nil
	case is(4, "xschedule", "set"):
		return f.schedule(words[2], words[3], words[4:])
	case is(4, "xschedule", "del"):
		return f.unschedule(words[2], words[3]), nil
	case is(2, "xgroup", "cfgget"):
		return nil, fakeError("a worker needs a server: call FakeClient.Run with the handler")
	}
	return nil, errNotFaked
}

// fieldsOf reads the id "*" and the fields after it.
func fieldsOf(words []string) (Fields, error) {
	if len(words) < 3 || len(words)%2 == 0 || words[0] != "*" {
		return nil, fakeError(errNoFields.Error())
	}
	fields := Fields{}
	for pair := range slices.Chunk(words[1:], 2) {
		fields[pair[0]] = pair[1]
	}
	return fields, nil
}

// optionWords has the lengths of the options that this package sends before the id.
var optionWords = map[string]int{
	"IDMP": 3, "DELAY": 2, "TTL": 2, "UNIQUE": 2, "REPLACE": 1, "EVERY": 2, "CRON": 2, "TZ": 2, "OVERLAP": 2,
}

// cutOptions returns the last word of each option, and the words after the options.
func cutOptions(words []string) (options map[string]string, rest []string) {
	options = map[string]string{}
	for len(words) > 0 {
		n := optionWords[words[0]]
		if n == 0 || n > len(words) {
			break
		}
		options[words[0]] = words[n-1]
		words = words[n:]
	}
	return options, words
}

func (f *FakeClient) xadd(stream string, words []string) (id any, err error) {
	options, words := cutOptions(words)
	fields, err := fieldsOf(words)
	if err != nil {
		return nil, err
	}
	added := Added{
		Stream: stream,
		ID:     fmt.Sprintf("%d-0", len(f.messages)+1),
		Fields: fields,
		Delay:  parseDuration(options["DELAY"]),
		TTL:    parseDuration(options["TTL"]),
		Unique: options["UNIQUE"],
	}
	f.messages = append(f.messages, &fakeMessage{Added: added})
	return added.ID, nil
}

func (f *FakeClient) cancel(stream, id string) int64 {
	m := f.find(stream, id)
	if m == nil || m.cancelled || m.outcome == Done || m.outcome == Dead {
		return 0
	}
	m.cancelled = true
	return 1
}

var fakeEvents = map[Outcome]string{Done: "acked", Failed: "retry", Postponed: "retry", Dead: "dead-letter"}

func (f *FakeClient) xtrace(stream, id string) []any {
	row := func(event string, group any, text string, deliveries int) any {
		return []any{int64(0), event, group, text, int64(deliveries)}
	}
	switch m := f.find(stream, id); {
	case m == nil:
		return []any{row("never", "", "", 0)}
	case m.cancelled:
		return []any{row("deleted", "", "", 0)}
	case m.outcome != "":
		return []any{row(fakeEvents[m.outcome], everyGroup{}, "", m.attempts), row("error", everyGroup{}, m.failure, 0)}
	case m.Delay > 0:
		return []any{row("delayed", "", "", 0)}
	}
	return []any{row("added", "", "", 0)}
}

func (f *FakeClient) schedule(stream, name string, words []string) (nextMS any, err error) {
	_, words = cutOptions(words)
	fields, err := fieldsOf(words)
	if err != nil {
		return nil, err
	}
	f.unschedule(stream, name)
	f.schedules = append(f.schedules, Scheduled{stream, name, fields})
	return int64(0), nil
}

func (f *FakeClient) unschedule(stream, name string) int64 {
	before := len(f.schedules)
	f.schedules = slices.DeleteFunc(f.schedules, func(s Scheduled) bool { return s.Stream == stream && s.Name == name })
	return int64(before - len(f.schedules))
}

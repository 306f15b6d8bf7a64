package queue

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// pipeline sends commands in one round trip. Each of its results has a reply or an error, and a
// null reply is nil.
func pipeline(ctx context.Context, c redis.UniversalClient, commands [][]any) []*redis.Cmd {
	pipe := c.Pipeline()
	replies := make([]*redis.Cmd, len(commands))
	for i, args := range commands {
		replies[i] = pipe.Do(ctx, args...)
	}
	_, err := pipe.Exec(ctx)
	for _, reply := range replies {
		switch {
		case isNull(reply.Err()):
			reply.SetErr(nil)
		case reply.Err() == nil && reply.Val() == nil: // the login failed, so nothing was sent
			reply.SetErr(err)
		}
	}
	return replies
}

func firstError(replies []*redis.Cmd) error {
	for _, reply := range replies {
		if reply.Err() != nil {
			return reply.Err()
		}
	}
	return nil
}

// isNull reports whether err stands for a null reply to the command itself. A wrapped redis.Nil is
// a failure to connect: the reply of a Sentinel that knows no leader.
func isNull(err error) bool {
	return err == redis.Nil //nolint:errorlint // see above
}

// code returns the first word of an error reply, and "" for other errors.
func code(err error) string {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok || errors.Is(err, redis.Nil) {
		return ""
	}
	word, _, _ := strings.Cut(reply.Error(), " ")
	return word
}

// formatDuration rounds a duration up to milliseconds, so that no wait ends early.
func formatDuration(d time.Duration) string {
	ms := d.Milliseconds()
	if d%time.Millisecond > 0 {
		ms++
	}
	return strconv.FormatInt(ms, 10) + "ms"
}

// sameDuration reports whether the server takes a and b for the same.
func sameDuration(a, b time.Duration) bool { return formatDuration(a) == formatDuration(b) }

// readableDuration is formatDuration for options, which people read in the log.
func readableDuration(d time.Duration) string {
	for _, unit := range []string{"d", "h", "m", "s"} {
		if length := parseDuration("1" + unit); d >= length && d%length == 0 {
			return strconv.FormatInt(int64(d/length), 10) + unit
		}
	}
	return formatDuration(d)
}

// parseDuration reads a duration in a reply: a number with one unit. Any other text is 0.
func parseDuration(text string) time.Duration {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		return 24 * parseDuration(days+"h")
	}
	d, _ := time.ParseDuration(text)
	return d
}

// as returns a part of a reply, or the zero value if the part has another type.
func as[T any](reply any) T {
	v, _ := reply.(T)
	return v
}

// asMap reads a map of RESP3, or the list that stands for it in RESP2.
func asMap(reply any) map[any]any {
	if m, ok := reply.(map[any]any); ok {
		return m
	}
	m := map[any]any{}
	for list := as[[]any](reply); len(list) > 1; list = list[2:] {
		m[as[string](list[0])] = list[1]
	}
	return m
}

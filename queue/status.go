package queue

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// State says where a message is in a group.
type State string

// These are the states.
const (
	StateDelayed  State = "delayed"  // it is not due yet
	StateWaiting  State = "waiting"  // no worker of the group has read it
	StateRunning  State = "running"  // a worker has it
	StateRetrying State = "retrying" // it has failed or was postponed, and comes again
	StateDone     State = "done"     // the group has acknowledged it
	StateDead     State = "dead"     // it is a dead letter
	StateSkipped  State = "skipped"  // the group began after it, or its FILTER rejects it
	StateExpired  State = "expired"  // its TTL is over
	StateDeleted  State = "deleted"  // it was cancelled, replaced or trimmed
	StateUnknown  State = "unknown"  // the server knows no such message, or cannot tell
)

// Status is what the server knows about a message in a group.
type Status struct {
	State    State     `json:"state"`
	Attempts int       `json:"attempts"`     // the deliveries so far, if the server still knows them
	Due      time.Time `json:"due,omitzero"` // of a delayed or retrying message; zero: not known
	Error    string    `json:"error"`        // the text of the last failure
}

// Status returns the state of a message in a group. Without the stream's option TRACE, the server
// forgets a message that it has deleted. Status retries as [Queue.Add] does.
func (q *Queue) Status(ctx context.Context, id, group string) (Status, error) {
	reply, err := q.do(ctx, verdicts{}, 1, "xtrace", q.stream, q.entryID(id))
	if err != nil && !redis.HasErrorPrefix(err, "no such key") && !redis.HasErrorPrefix(err, "Invalid stream ID") {
		return Status{State: StateUnknown}, fmt.Errorf("status of %q in %s: %w", id, q.stream, err)
	}
	return statusOf(as[[]any](reply), group), nil
}

// entryID removes "@" and the name of this queue from the id of a Django task. The id of another
// queue stays invalid, because this one may have an entry with the same id.
func (q *Queue) entryID(id string) string {
	entry, name, _ := strings.Cut(id, "@")
	hashed := len(name) == 16 && strings.Trim(name, "0123456789abcdef") == "" // in place of a long name
	if hashed || strings.HasSuffix(q.stream, name) {
		return entry
	}
	return id
}

// These tables have the states after the rows of XTRACE without a group, and with one.
var (
	streamStates = map[string]State{
		"added": StateWaiting, "delayed": StateDelayed, "expired": StateExpired,
		"deleted": StateDeleted, "trimmed": StateDeleted, "replaced": StateDeleted,
	}
	groupStates = map[string]State{
		"unread": StateWaiting, "redriven": StateWaiting,
		"delivered": StateRunning, "claimed": StateRunning,
		"retry": StateRetrying, "nack": StateRetrying, "timeout": StateRetrying,
		"dead-letter": StateDead, "dead-letter-waiting": StateDead,
		"skipped": StateSkipped, "filtered": StateSkipped,
		"acked": StateDone, "expired": StateExpired, "unknown": StateUnknown,
	}
)

// everyGroup stands for the group in the rows of a FakeClient, which has no groups.
type everyGroup struct{}

func (s State) isFinal() bool {
	return s == StateDone || s == StateDead || s == StateSkipped || s == StateExpired
}

func statusOf(rows []any, group string) Status {
	s := Status{State: StateUnknown}
	for _, words := range rows {
		var row [5]any // the time, the event, the group, a text, and the deliveries
		copy(row[:], as[[]any](words))
		event := as[string](row[1])
		var next State
		switch row[2] {
		case "":
			if !s.State.isFinal() {
				next = streamStates[event]
			}
		case group, everyGroup{}:
			next = groupStates[event]
			if event == "error" {
				s.Error = as[string](row[3])
			}
			if deliveries := as[int64](row[4]); deliveries > 0 {
				s.Attempts = int(deliveries)
			}
		}
		if next == "" {
			continue
		}
		s.State = next
		s.Due = time.Time{}
		if ms := as[int64](row[0]); ms > 0 && (event == "delayed" || event == "retry") {
			s.Due = time.UnixMilli(ms)
		}
	}
	return s
}

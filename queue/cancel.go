package queue

import (
	"context"
	"fmt"
)

// cancelScript looks at a message and deletes it in one step, because XDEL also deletes running and
// finished messages. The last row of XTRACE for a group has the message's state there.
const cancelScript = `
local rows = redis.pcall('XTRACE', KEYS[1], ARGV[1])
if rows.err then
  return string.find(rows.err, 'no such key') and 0 or rows
end
local states = {}
for _, row in ipairs(rows) do
  if row[3] ~= '' and row[2] ~= 'error' and not string.find(row[2], '^moved') then
    states[row[3]] = row[2]
  end
end
local waits = next(states) == nil
for _, state in pairs(states) do
  if state == 'delivered' or state == 'claimed' then
    return 0
  end
  waits = waits or state == 'unread' or state == 'retry' or state == 'nack'
end
return waits and redis.call('XDEL', KEYS[1], ARGV[1]) or 0`

// Cancel deletes a message that is delayed, unread or waiting for a retry, and reports whether it
// did. It leaves a message that runs in any group, or that all groups have finished.
//
// Cancel retries as [Queue.Add] does. After a lost reply it may report false for a message that its
// first try has deleted.
func (q *Queue) Cancel(ctx context.Context, id string) (bool, error) {
	reply, err := q.do(ctx, writeVerdicts, 3, "eval", cancelScript, 1, q.stream, q.entryID(id))
	if err != nil {
		return false, fmt.Errorf("cancel %q in %s: %w", id, q.stream, err)
	}
	return reply == int64(1), nil
}

/** Cancels a message. XDEL alone would also delete running and finished ones. */
export const CANCEL_SCRIPT = `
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
return waits and redis.call('XDEL', KEYS[1], ARGV[1]) or 0`;

package command

import (
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/internal/room"
)

// Times of the stream commands, as the documentation shows them.
const (
	perID     = "O(N) for N IDs"
	perDelete = "O(N) for N IDs"
	rangeCost = "O(N) for N entries"
	trimArgs  = "<MAXLEN | MINID> [= | ~] threshold [LIMIT count]"
	refArgs   = "[KEEPREF | DELREF | ACKED]"
	addArgs   = "[NOMKSTREAM] " + refArgs + " [IDMPAUTO pid | IDMP pid iid] [" + trimArgs + "] [DELAY duration | AT unix-time-milliseconds] [TTL duration] [UNIQUE name [REPLACE] [WITHIN duration]] <* | id> field value [field value ...]"
)

// streamRows are the stream commands.
func streamRows() []Spec {
	rows := []Spec{
		{Name: "xadd", Arity: -5, Flags: Write | DenyOOM | Fast, Traits: Appends, Since: "5.0.0",
			Keys:       noted(keyAt(1, KeyRW|KeyUpdate), "MAXLEN and MINID remove entries, too."),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key " + addArgs,
			Summary:    "Adds an entry, and makes the stream if there is none.",
			Complexity: "O(1), and O(N) for N entries trimmed",
			Parse:      parseXAdd},
		{Name: "xdelayed", Arity: -2, Flags: ReadOnly, Since: sinceBroker, Keys: keyAt(1, KeyRO|KeyAccess),
			Args:    "key [FROM id] [COUNT count] [CUT bytes]",
			Summary: "Lists the entries that XADD has delayed, the next due first.", Complexity: "O(N) for N entries",
			Parse: parseXDelayed},
		{Name: "xtrim", Arity: -4, Flags: Write, Work: room.Deletions, Since: "5.0.0", Keys: keyAt(1, KeyRW|KeyDelete),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key " + trimArgs + " " + refArgs,
			Summary:    "Deletes the oldest entries, down to a length or up to an ID.",
			Complexity: "O(N) for N entries trimmed",
			Parse:      parseXTrim},
		{Name: "xdel", Arity: -3, Flags: Write | Fast, Work: room.Deletions, Since: "5.0.0", Keys: keyAt(1, KeyRW|KeyDelete),
			Args:    "key id [id ...]",
			Summary: "Deletes entries by ID, also those that XADD has delayed.", Complexity: perDelete,
			Parse: parseXDel},
		{Name: "xdelex", Arity: -5, Flags: Write | Fast, Work: room.Deletions,
			Since: "8.2.0", Keys: keyAt(1, KeyRW|KeyDelete),
			Args:    "key " + refArgs + " IDS numids id [id ...]",
			Summary: "Deletes entries, and says of each what became of it.", Complexity: perDelete,
			Parse: parseXDelEx},
		{Name: "xsetid", Arity: -3, Flags: Write | DenyOOM | Fast, Since: "5.0.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:    "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
			Summary: "Sets the last ID of a stream and its counters; for imports.", Complexity: "O(1)",
			Parse: parseXSetID},
		{Name: "xcfgset", Arity: -2, Flags: Write | Fast, Traits: Remedy, Since: "8.6.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:    "key [IDMP-DURATION idmp-duration] [IDMP-MAXSIZE idmp-maxsize] " + optionGrammar(policy.OfStreams),
			Summary: "Sets options of a stream, and how long it remembers idempotent IDs.", Complexity: "O(1)",
			Parse: parseXCfgSet},
		{Name: "xidmprecord", Arity: 5, Flags: Write | DenyOOM | Fast, Since: "8.8.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:    "key pid iid id",
			Summary: "Notes under which idempotent ID an entry was added; for imports.", Complexity: "O(1)",
			Parse: parseXIdmpRecord},
		{Name: "xlen", Arity: 2, Flags: ReadOnly | Fast, Since: "5.0.0", Keys: keyAt(1, KeyRO),
			Args: "key", Summary: "Counts the entries of a stream.", Complexity: "O(1)",
			Parse: parseXLen},
		{Name: "xrange", Arity: -4, Flags: ReadOnly, Since: "5.0.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Args:    "key start end [COUNT count] [FILTER expression]",
			Summary: "Returns the entries from one ID to another, the oldest first.", Complexity: rangeCost,
			Parse: parseXRange},
		{Name: "xrevrange", Arity: -4, Flags: ReadOnly, Since: "5.0.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Args:    "key end start [COUNT count] [FILTER expression]",
			Summary: "Returns the entries from one ID back to another, the newest first.", Complexity: rangeCost,
			Parse: parseXRevRange},
		{Name: "xread", Arity: -4, Flags: ReadOnly | Blocking | MovableKeys, Since: "5.0.0",
			Keys:       keysAfter("STREAMS", 1, KeyRO|KeyAccess|KeyIncomplete),
			Args:       "[COUNT count] [MAXCOUNT maxcount] [MAXSIZE maxsize] [BLOCK milliseconds] [FILTER expression] STREAMS key [key ...] id [id ...]",
			Summary:    "Returns what came after an ID in each stream; BLOCK waits for it.",
			Complexity: "O(N) for N entries",
			Parse:      parseXRead},
	}
	rows = append(rows, groupRows()...)
	rows = append(rows, infoRows()...)
	rows = append(rows, retryRows()...)
	rows = append(rows, scheduleRows()...)
	rows = append(rows, totalRows()...)
	rows = append(rows, optionRows()...)
	rows = append(rows, queueRows()...)
	rows = append(rows, partitionsRow())
	for i := range rows {
		s := &rows[i]
		s.Group = "stream"
		if !s.Container && s.Cats&CatDangerous == 0 { // who works with some streams need not change the options of all
			s.Cats |= CatStream
		}
	}
	return rows
}

// groupRows are the commands of consumer groups.
func groupRows() []Spec {
	return []Spec{
		{Name: "xgroup", Arity: -2, Since: "5.0.0", Container: true,
			Summary: "Manages the consumer groups of streams.", Complexity: "See its subcommands"},
		{Name: "xgroup|create", Arity: -5, Flags: Write | DenyOOM, Work: room.Starts,
			Since: "5.0.0", Keys: keyAt(2, KeyRW|KeyInsert),
			Args:    "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read] " + optionGrammar(policy.OfGroups),
			Summary: "Adds a group that reads what comes after an ID; $ is the last one.", Complexity: "O(1)",
			Parse: parseXGroupCreate, OptionKeys: deadLetterKeys(parseXGroupCreate)},
		{Name: "xgroup|createconsumer", Arity: 5, Flags: Write | DenyOOM, Work: room.Starts,
			Since: "6.2.0", Keys: keyAt(2, KeyRW|KeyInsert),
			Args: "key group consumer", Summary: "Adds a consumer to a group, as reading with a new name does.", Complexity: "O(1)",
			Parse: parseXGroupCreateConsumer},
		{Name: "xgroup|delconsumer", Arity: 5, Flags: Write, Work: room.Deletions,
			Since: "5.0.0", Keys: keyAt(2, KeyRW|KeyDelete),
			Args: "key group consumer", Summary: "Removes a consumer, and answers how many entries it had pending.", Complexity: "O(1)",
			Parse: parseXGroupDelConsumer},
		{Name: "xgroup|destroy", Arity: 4, Flags: Write, Traits: Remedy, Work: room.Deletions,
			Since: "5.0.0", Keys: keyAt(2, KeyRW|KeyDelete),
			Args: "key group", Summary: "Deletes a group and all that is pending in it.",
			Complexity: "O(N) for N pending entries",
			Parse:      parseXGroupDestroy},
		{Name: "xgroup|setid", Arity: -5, Flags: Write, Since: "5.0.0", Keys: keyAt(2, KeyRW|KeyUpdate),
			Args:    "key group <id | $> [ENTRIESREAD entries-read]",
			Summary: "Moves the position of a group to another ID.", Complexity: "O(1)",
			Parse: parseXGroupSetID},
		HelpRow("xgroup", "stream", "5.0.0", CatStream),
		{Name: "xreadgroup", Arity: -7, Work: room.Deliveries, Flags: Write | Blocking | MovableKeys, Since: "5.0.0",
			Keys:       keysAfter("STREAMS", 4, KeyRO|KeyAccess|KeyIncomplete),
			Args:       "GROUP group consumer [COUNT count] [MAXCOUNT maxcount] [MAXSIZE maxsize] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] [WITHRECEIPTS] STREAMS key [key ...] id [id ...]",
			Summary:    "Hands new entries to a consumer, or repeats what it has pending.",
			Complexity: "O(N) for N entries",
			Parse:      parseXReadGroup},
		{Name: "xack", Arity: -4, Flags: Write | Fast, Work: room.Acks, Since: "5.0.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:       "key group id [id ...]",
			Summary:    "Tells a group that entries are done; they are pending no longer.",
			Complexity: perID, Parse: parseXAck},
		{Name: "xackdel", Arity: -6, Flags: Write | Fast, Work: room.Acks,
			Since: "8.2.0", Keys: keyAt(1, KeyRW|KeyUpdate|KeyDelete),
			Args:    "key group " + refArgs + " IDS numids id [id ...]",
			Summary: "Tells a group that entries are done, and deletes them.", Complexity: perID,
			Parse: parseXAckDel},
		{Name: "xackadd", Arity: -9, Flags: Write | DenyOOM | Fast, Work: room.Results, Since: sinceFlow,
			Keys:    append(keyAt(1, KeyRW|KeyUpdate), keyAt(5, KeyRW|KeyUpdate)...),
			Tips:    []string{"nondeterministic_output"},
			Args:    "key group consumer pending-id destination [RECEIPT receipt] " + addArgs,
			Summary: "Acknowledges an entry and adds its result, if the consumer still holds the entry.", Complexity: "O(1), and O(N) for N entries trimmed",
			Parse: parseXAckAdd},
		{Name: "xnack", Arity: -7, Flags: Write | Fast, Since: "8.8.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:    "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE] [DELAY duration] [ERROR text]",
			Summary: "Gives pending entries back, for any consumer to take.", Complexity: perID,
			Parse: parseXNack},
		{Name: "xdelivery", Arity: -8, Flags: Write | Fast, Work: room.Acks,
			Since: sinceWorkers, Keys: keyAt(1, KeyRW|KeyUpdate),
			Args:    "key group <ACK | EXTEND | SILENT | FAIL | FATAL> IDS numids id receipt [id receipt ...] [DELAY duration] [ERROR text]",
			Summary: "Acknowledges, extends or gives back deliveries, if their receipts are still valid.", Complexity: perID,
			Parse: parseXDelivery},
		{Name: "xclaim", Arity: -6, Work: room.Deliveries, Flags: Write | Fast,
			Since: "5.0.0", Keys: keyAt(1, KeyRW|KeyUpdate),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
			Summary:    "Takes over pending entries from consumers that have had them for long.",
			Complexity: "O(M*log(N)) for M of N pending entries",
			Parse:      parseXClaim},
		{Name: "xautoclaim", Arity: -6, Work: room.Deliveries, Flags: Write | Fast,
			Since: "6.2.0", Keys: keyAt(1, KeyRW|KeyDelete),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key group consumer min-idle-time start [COUNT count] [JUSTID]",
			Summary:    "Looks for entries that have been pending for long, and takes them over.",
			Complexity: "O(N) for N pending entries looked at", Parse: parseXAutoClaim},
	}
}

// infoRows are the commands that report on streams and groups.
func infoRows() []Spec {
	return []Spec{
		{Name: "xpending", Arity: -3, Flags: ReadOnly, Since: "5.0.0", Keys: keyAt(1, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key group [[IDLE min-idle-time] start end count [consumer [WITHRECEIPTS]]]",
			Summary:    "Counts what a group has pending, or lists it entry by entry.",
			Complexity: "O(N) for N entries, or N consumers in the summary",
			Parse:      parseXPending},
		{Name: "xinfo", Arity: -2, Since: "5.0.0", Container: true,
			Summary: "Describes streams, groups and consumers.", Complexity: "See its subcommands"},
		{Name: "xinfo|consumers", Arity: 4, Flags: ReadOnly, Since: "5.0.0", Keys: keyAt(2, KeyRO|KeyAccess),
			Tips: []string{"nondeterministic_output"},
			Args: "key group", Summary: "Lists the consumers of a group, and how much each has pending.", Complexity: "O(1)",
			Parse: parseXInfoConsumers},
		{Name: "xinfo|groups", Arity: 3, Flags: ReadOnly, Since: "5.0.0", Keys: keyAt(2, KeyRO|KeyAccess),
			Args: "key", Summary: "Lists the groups of a stream, and how far each has read.", Complexity: "O(1)",
			Parse: parseXInfoGroups},
		{Name: "xinfo|stream", Arity: -3, Flags: ReadOnly, Since: "5.0.0", Keys: keyAt(2, KeyRO|KeyAccess),
			Args: "key [FULL [COUNT count]]", Summary: "Describes a stream; with FULL its entries and groups, too.", Complexity: "O(1)",
			Parse: parseXInfoStream},
		HelpRow("xinfo", "stream", "5.0.0", CatStream),
	}
}

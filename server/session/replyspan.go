package session

// ReplySpan is a part of Session.W with replies and pushes that depend on the same shards. In a
// cluster with several shards, each part waits for its own shards only. So a change that one shard
// has lost does not turn replies about other shards into errors, and no reply is sent before the
// outcome of its own changes is known.
type ReplySpan struct {
	End     int    // end of the span in W.Buf
	Answers int    // number of replies in the span
	Shards  uint64 // bit i: the replies depend on shard i of the Topology
	// Changes means that the commands may have changed the shards in Shards. If some of these
	// shards commit the changes and others lose them, the replies become INDOUBT errors.
	Changes bool

	// Known is true once the round that wrote the span is over. The span then waits for log index
	// Index in the first shard of Shards, and for the indexes in More in the other shards.
	Known bool
	Index uint64
	More  []uint64

	// Since is 0 unless the last reply is from a command that ran in pieces and made several
	// changes. Then it is the log index of the first change, in the first shard of Shards. If the
	// entries at Since and Index have different outcomes, the command was carried out only in part.
	Since uint64
}

// NoteSince sets ReplySpan.Since to index for the last reply in W. shards is the bit set of the
// shards that the reply depends on.
func (s *Session) NoteSince(shards, index uint64) {
	if last := len(s.ReplySpans) - 1; last < 0 || s.ReplySpans[last].End < s.W.Len() {
		s.Note(shards, 1, true)
	}
	s.ReplySpans[len(s.ReplySpans)-1].Since = index
}

// Note records a span for the output written to W since the last call. answers is the number of
// replies in that output, and shards is the bit set of the shards it depends on. Note is only
// needed in a cluster with several shards; elsewhere ReplySpans stays empty.
func (s *Session) Note(shards uint64, answers int, changes bool) {
	end, last := s.W.Len(), len(s.ReplySpans)-1
	if last >= 0 {
		switch at := &s.ReplySpans[last]; {
		case at.End >= end:
			return
		case at.Shards == shards && at.Changes == changes && !at.Known:
			at.End, at.Answers = end, at.Answers+answers
			return
		}
	}
	s.ReplySpans = append(s.ReplySpans, ReplySpan{End: end, Answers: answers, Shards: shards, Changes: changes})
}

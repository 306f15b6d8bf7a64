package streams

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A token is the idempotent id of an XADD with IDMP. Each XADD forgets the expired tokens of its
// stream. StreamDue does so too, because tokens may fill the memory so that no XADD is admitted.

// tokenGraceMS is how long an expired token waits for an XADD before StreamDue removes it.
const tokenGraceMS = 1000

// tokenOf returns the token of an XADD that answers id. As in Redis, its time is that of the id if
// the XADD appends the entry now. Other ids say nothing about the time of the XADD.
func tokenOf(op *machine.Op, iid []byte, id stream.ID, appends bool) stream.Recorded {
	token := stream.Recorded{IID: string(iid), ID: id}
	if !appends && op.UseLevel6() {
		token.AtMS = uint64(op.AtMS)
	}
	return token
}

// tokensDue returns when expireTokens should run. The time is after nowMS, because expired tokens
// stay below feature level 6.
func tokensDue(o *machine.Object, nowMS int64) int64 {
	ms := o.Stream.Idmp().NextExpiry()
	return min(max(ms, nowMS), machine.Never-tokenGraceMS) + tokenGraceMS
}

// expireTokens forgets about limit expired tokens at most, and returns their number.
func expireTokens(op *machine.Op, o *machine.Object, limit int64) int64 {
	tokens := o.Stream.Idmp()
	if limit <= 0 || tokens.NextExpiry() > op.AtMS-tokenGraceMS || !op.UseLevel6() {
		return 0
	}
	before := tokens.Iids()
	tokens.ExpireSome(op.AtMS, limit)
	return before - tokens.Iids()
}

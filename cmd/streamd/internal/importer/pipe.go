package importer

import (
	"fmt"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

const (
	// batchBytes and batchRequests bound the size of a batch. A pipe sends a batch and then reads
	// the replies to the previous batch. So the node always has work, and at most two batches to
	// answer.
	batchBytes    = 1 << 20
	batchRequests = 1000
)

// pipe sends requests to a node without waiting for each reply.
type pipe struct {
	*connect.Conn
	sent    []request // sent requests whose replies have not been read
	queued  []request
	out     []byte // the queued requests, encoded
	refused func(r request, reason resp.Error)
	sending func() error // is called before a batch leaves
	bySlot  bool         // batches are sorted by slot
}

// request is a command that is queued or awaits its reply. If key is nil, an error reply to the
// command ends the import.
type request struct {
	db      int // database on the target
	from    int // database on the source
	key     []byte
	text    []byte // the encoded command
	selects bool   // the command is a SELECT, which is not resent on a new connection
}

// put queues a command, and sends the batch if it is full.
func (p *pipe) put(r request, words ...[]byte) error {
	r.text = resp.AppendRequest(nil, words...)
	return p.putAgain(r)
}

// putAgain queues an encoded request, such as one that may have been lost.
func (p *pipe) putAgain(r request) error {
	p.queued, p.out = append(p.queued, r), append(p.out, r.text...)
	if len(p.out) < batchBytes && len(p.queued) < batchRequests {
		return nil
	}
	return p.advance()
}

// unanswered returns the requests whose outcome is unknown after an error.
func (p *pipe) unanswered() []request { return slices.Concat(p.sent, p.queued) }

// turnTo selects a database for the next commands.
func (p *pipe) turnTo(db int) error {
	if p.DB == db {
		return nil
	}
	p.DB = db
	return p.put(request{selects: true}, []byte("SELECT"), fmt.Append(nil, db))
}

// advance sends the queued commands, then reads the replies to the previous batch.
func (p *pipe) advance() error {
	if len(p.out) > 0 {
		if err := p.sending(); err != nil {
			return err
		}
		if p.bySlot {
			p.sortBySlot()
		}
		if err := p.Send(p.out); err != nil {
			return err
		}
	}
	before := p.sent
	p.sent, p.queued, p.out = p.queued, nil, p.out[:0]
	for i, r := range before {
		v, err := p.Read()
		if err == nil {
			if err = p.ReplyError(v); err != nil && r.key != nil && ofOneKey(err) {
				p.refused(r, resp.Error(v.Text))
				continue
			}
		}
		if err != nil {
			p.sent = slices.Concat(before[i:], p.sent)
			return err
		}
	}
	return nil
}

// sortBySlot puts the queued requests of each shard together. A node that forwards waits for all
// replies whenever the shard changes, which would cost a commit for nearly every key.
func (p *pipe) sortBySlot() {
	slices.SortStableFunc(p.queued, func(a, b request) int { return machine.Slot(a.key) - machine.Slot(b.key) })
	p.out = p.out[:0]
	for _, r := range p.queued {
		p.out = append(p.out, r.text...)
	}
}

// drain waits for all replies.
func (p *pipe) drain() error {
	for len(p.queued)+len(p.sent) > 0 {
		if err := p.advance(); err != nil {
			return err
		}
	}
	return nil
}

// ofOneKey reports whether an error reply concerns only one command. Other errors concern the state
// of the server, which would refuse all further commands too.
func ofOneKey(err error) bool {
	return connect.HasCode(err, "ERR", "WRONGTYPE", "BUSYKEY") && !connect.Retryable(err)
}

package shell

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// encode returns the request for items, without EXEC. The tokens count up from first. A stream
// remembers few tokens of a producer, so the items are spread over as many producers as it takes.
func (w *writer) encode(items []item, first int64) []byte {
	b := w.request[:0]
	if len(items) > 1 {
		b = resp.AppendRequest(b, "MULTI")
	}
	command, words := appendBulk(appendBulk(nil, "XADD"), w.Key), 2
	if w.options.Delay != "" {
		command, words = appendBulk(appendBulk(command, "DELAY"), w.options.Delay), 4
	}
	var head []byte
	var buf [48]byte
	remembered := max(1, int(w.facts.number("idmp-maxsize")))
	for i := range items {
		it := &items[i]
		if w.options.KeepIDs {
			b = it.id.AppendRESP(append(appendLength(b, '*', words+1+it.words), command...))
		} else {
			if i%remembered == 0 {
				head = appendBulk(append(head[:0], command...), "IDMP")
				head = appendBulk(head, w.producer+strconv.Itoa(i/remembered))
			}
			b = append(appendLength(b, '*', words+4+it.words), head...)
			b = appendBulk(appendBulk(b, strconv.AppendInt(buf[:0], first+int64(i), 32)), "*")
		}
		b = append(b, it.fields...)
	}
	w.request = b
	return b
}

// exchange sends items once, and fills refusals. An error is about all items. If last is set, the
// next batch follows them.
func (w *writer) exchange(items []item, last bool) error {
	request := w.request[:0]
	if !w.staged {
		request = w.encode(items, w.added)
	}
	w.staged = false
	if len(items) > 1 {
		request = resp.AppendRequest(request, "EXEC")
	}
	err := w.Client.Send(request)
	if err == nil && last {
		err = w.stage(w.added + int64(len(items)))
	}
	if err == nil {
		err = w.readResults(len(items))
	}
	if w.staged && (err != nil || cmp.Or(w.refusals...) != nil) {
		w.Client.Close()
		w.staged = false
	}
	return err
}

// stage sends the next batch without its EXEC, if that batch is ready. The server queues it while
// the writer reads the results of the current one.
func (w *writer) stage(first int64) error {
	if w.ahead != nil || w.alone || w.doubted != nil || w.needsRefresh() {
		return nil
	}
	select {
	case w.ahead = <-w.batches:
		w.staged = len(w.ahead.items) > 1
		if w.staged {
			return w.Client.Send(w.encode(w.ahead.items, first))
		}
	default:
	}
	return nil
}

func (w *writer) readResults(n int) error {
	if n > 1 {
		if err := w.readQueued(n); err != nil {
			return err
		}
	}
	w.refusals = w.refusals[:0]
	var last []byte
	for range n {
		id, _, err := w.Client.Next(last[:0])
		if err == nil {
			last = id
		} else if connect.InDoubt(err) || n == 1 && connect.Retryable(err) {
			return err
		}
		w.refusals = append(w.refusals, err)
	}
	if id, ok := stream.ParseID(last, 0); ok {
		w.lastID = id
	}
	return nil
}

// readQueued reads the replies to a transaction of n commands, up to the first result.
func (w *writer) readQueued(n int) error {
	var refused error
	buf := make([]byte, 0, 16)
	for i := range 1 + n {
		switch _, _, err := w.Client.Next(buf); {
		case err == nil:
		case i == 0 && !connect.Retryable(err):
			return errors.Join(errUnexpected, err) // the commands run without a transaction
		case connect.Code(err) == "":
			return err
		case refused == nil:
			refused = err
		}
	}
	_, results, err := w.Client.Next(buf)
	switch {
	case err == nil && results != n:
		return errUnexpected
	case err != nil && !connect.InDoubt(err):
		return cmp.Or(refused, err)
	}
	return err
}

var errUnexpected = errors.New("the server sent an unexpected reply")

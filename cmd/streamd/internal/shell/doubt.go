package shell

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// usualIdmpSeconds is assumed if the user may not ask for the stream's IDMP-DURATION.
const usualIdmpSeconds = 100

// deliver has the server carry out one transaction exactly once, and fills refusals.
func (w *writer) deliver(items []item, last bool) error {
	var sent time.Time // time of the first attempt whose outcome is not known
	err := w.Client.Retry(func() error {
		if err := w.Client.Connect(); err != nil {
			return err
		}
		if w.doubted == nil {
			sent = time.Now().Round(0) // the monotonic clock stands still while a laptop sleeps
		} else if done, err := w.arrived(items, sent); done || err != nil {
			w.refusals = make([]error, len(items))
			return err
		}
		err := w.exchange(items, last)
		if connect.InDoubt(err) || errors.Is(err, errUnexpected) {
			w.doubted = items
		} else if err == nil && w.doubted != nil {
			return w.recheckRefusals(items)
		}
		return err
	})
	if err == nil && w.doubted != nil {
		// The lost request may still arrive, so later tokens must not displace its tokens.
		w.doubted, w.producer, w.facts = nil, newProducer(), nil
	}
	return err
}

// arrived resolves a transaction whose outcome is unknown. It returns true if the stream has the
// items, false if they can safely be sent again, and otherwise an error.
func (w *writer) arrived(items []item, sent time.Time) (bool, error) {
	if w.options.KeepIDs {
		return false, nil
	}
	now, err := optional(w.info())
	if err != nil || now == nil {
		return false, err
	}
	// A change of the options makes the stream forget its tokens. Only half of their lifetime
	// counts, to leave a margin for the request to reach the server.
	same := w.facts == nil || now["idmp-duration"] == w.facts["idmp-duration"] && now["idmp-maxsize"] == w.facts["idmp-maxsize"]
	life := time.Duration(cmp.Or(now.number("idmp-duration"), usualIdmpSeconds)) * time.Second
	if same && time.Since(sent) < life/2 {
		return false, nil
	}
	config, err := optional(w.ask("XCFGGET"))
	if err != nil {
		return false, err
	}
	if len(now) > 0 && len(config) > 0 && w.options.Delay == "" && config["DELAYFIELD"] == "" && config["UNIQUEFIELD"] == "" {
		from, _ := w.lastID.Next()
		found, err := w.contains(from, now.lastID(), items)
		if found || err != nil || now.lastID() == w.lastID || keepsAllAfter(now, w.lastID) && takesAll(config) {
			return found, err
		}
	}
	return false, fmt.Errorf("a reply was lost, and the stream may have forgotten the IDMP tokens since "+
		"(IDMP-DURATION is %v), so sending again could add entries twice", life)
}

// keepsAllAfter reports whether a stream has lost no entry above an id.
func keepsAllAfter(s state, id stream.ID) bool {
	first, _ := stream.ParseID([]byte(s["recorded-first-entry-id"]), 0)
	deleted, _ := stream.ParseID([]byte(s["max-deleted-entry-id"]), 0)
	return s["length"] == s["entries-added"] || s["length"] != "0" && !id.Less(first) && !id.Less(deleted)
}

// takesAll reports whether the stream's options neither refuse nor delete single entries.
func takesAll(config state) bool {
	return config["OVERFLOW"] != "REJECT" && config["TTLFIELD"] == "" && config["DELETEACKED"] != "yes"
}

// recheckRefusals looks at the refusals of a transaction that was sent again, because the first
// attempt may have added these items.
func (w *writer) recheckRefusals(items []item) error {
	if len(items) == 1 && w.refusals[0] != nil && !errors.Is(w.refusals[0], resp.ErrIDTooSmall) && !connect.StreamFull.In(w.refusals[0]) {
		return w.refusals[0] // the server may have refused it before it looked at the token
	}
	ours := false
	for i, refusal := range slices.Backward(w.refusals) {
		if !errors.Is(refusal, resp.ErrIDTooSmall) {
			continue
		}
		id := items[i].id
		if !ours {
			now, err := w.info()
			ours = now.lastID() == id || slices.Contains(w.refusals[i:], nil)
			if !ours && err == nil {
				ours, err = w.contains(id, id, items[i:i+1])
			}
			if !ours {
				return cmp.Or(err, errors.New("a reply was lost, and another client has added higher ids since"))
			}
		}
		w.refusals[i] = nil
	}
	return nil
}

// contains reports whether a range of the stream has the fields of all items, in their order.
func (w *writer) contains(from, to stream.ID, items []item) (bool, error) {
	n, err := w.search("XRANGE", w.Key, from.String(), to.String())
	var e entryfile.Entry
	var fields []byte
	for ; n > 0 && err == nil; n-- {
		err = w.readEntry(&e)
		fields = appendFields(fields[:0], &e)
		if len(items) > 0 && bytes.Equal(fields, items[0].fields) {
			items = items[1:]
		}
	}
	return err == nil && len(items) == 0, err
}

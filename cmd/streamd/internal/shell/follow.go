package shell

import (
	"fmt"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// countEvery is how often a follower compares its count of entries with the stream's.
const countEvery = time.Second

const readAtOnce = 10000

// follower waits for new entries. It reads all of them and applies the filter itself: so the server
// examines no entry twice, and the follower can count the entries that it has missed.
type follower struct {
	*Stream
	options ReadOptions
	to      Sink
	matcher filter.Matcher
	entry   entryfile.Entry

	at      stream.ID // id of the last entry read
	passed  int64     // entries that were ever added to the stream up to `at`, as far as known
	mark    state     // the stream at a moment that the follower has not reached yet, or nil
	counted time.Time // when mark was taken
}

// step reads new entries, or waits a moment for some.
func (f *follower) step() error {
	if err := f.to.Flush(); err != nil {
		return err
	}
	if f.mark == nil && time.Since(f.counted) >= countEvery {
		var err error
		if f.mark, err = f.info(); err != nil {
			return err
		}
		f.counted = time.Now()
		if f.mark.lastID().Less(f.at) {
			f.Note(fmt.Sprintf("the stream %q was deleted or replaced; following the new one", f.Key))
			f.at, f.passed = stream.ID{}, 0
		}
	}
	n, err := f.await()
	if err != nil {
		return err
	}
	all := n < readAtOnce
	for e, marked := &f.entry, f.mark.lastID(); n > 0; n-- {
		if err := f.readEntry(e); err != nil {
			return err
		}
		if f.mark != nil && marked.Less(e.ID) {
			f.compare()
		}
		f.Client.Progressed()
		f.at, f.passed = e.ID, f.passed+1
		if e.ID.Less(f.options.From) || f.options.Filter != nil && !f.matcher.Match(f.options.Filter, e) {
			continue
		}
		if err := f.to.Add(e); err != nil {
			return err
		}
	}
	if f.mark != nil && all {
		f.compare()
	}
	return nil
}

// await sends XREAD, and returns the number of entries that follow.
func (f *follower) await() (n int, err error) {
	err = f.Client.Send(resp.AppendRequest(nil, "XREAD", "COUNT", strconv.Itoa(readAtOnce),
		"BLOCK", "1000", "STREAMS", f.Key, f.at.String()))
	for part := 0; part < 4 && n >= 0 && err == nil; part++ { // all streams, this one, its key, its entries
		_, n, err = f.Client.Next(nil)
	}
	return n, err
}

// compare reports the entries that were removed before they could be read. It is called when all
// entries up to the last id of mark were read, and no later one.
func (f *follower) compare() {
	mark := f.mark
	added := mark.number("entries-added")
	if added > f.passed {
		f.Note(fmt.Sprintf("missed %s up to %v: trimmed or deleted before this command could read them",
			Entries(added-f.passed), mark.lastID()))
	}
	f.at, f.passed, f.mark = mark.lastID(), added, nil
}

package shell

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// All is the value of ReadOptions.Last for no limit.
const All = -1

// ReadOptions say which entries Read delivers.
type ReadOptions struct {
	From, To stream.ID
	Filter   *filter.Filter // nil: all entries
	Last     int64          // only so many of the newest entries, or All
	Follow   bool           // then wait for new entries, until the client ends
	Progress *progress.Line
}

// Sink takes entries. Read calls Flush before it waits for new ones.
type Sink interface {
	Add(e *entryfile.Entry) error
	Flush() error
}

// Read delivers entries in the order of their ids, each once.
func (s *Stream) Read(o ReadOptions, to Sink) error {
	var start state
	err := s.Client.Retry(func() (err error) {
		start, err = s.info()
		return err
	})
	switch code := connect.Code(err); {
	case !o.Follow && (code == "NOPERM" || code == "DAMAGED"): // the range may be readable
		start = state{"last-generated-id": stream.MaxID.String()}
	case err != nil:
		return err
	case start == nil && !o.Follow:
		return fmt.Errorf("there is no stream %q: `streamd queues` lists the streams", s.Key)
	case start == nil:
		s.Note(fmt.Sprintf("there is no stream %q yet; waiting for it", s.Key))
	}
	missing, err := s.readRange(o, start.lastID(), to)
	if err != nil {
		return err
	}
	if missing > 0 {
		err = fmt.Errorf("the output lacks %s: the stream lost them while the connection was broken", Entries(missing))
	}
	if !o.Follow {
		return err
	} else if err != nil {
		s.Note(err.Error())
	}
	f := follower{Stream: s, options: o, to: to, at: start.lastID(), passed: start.number("entries-added")}
	for {
		if err := s.Client.Retry(f.step); err != nil {
			return err
		}
	}
}

// readRange delivers the entries up to last. After a lost connection it asks for the rest, and
// returns by how many entries that has become shorter.
func (s *Stream) readRange(o ReadOptions, last stream.ID, to Sink) (missing int64, err error) {
	if last.Less(o.To) {
		o.To = last
	}
	if o.Last == 0 {
		return 0, nil
	}
	var e entryfile.Entry
	step := o.Progress.Start("exported", "entries", 0)
	defer step.Stop()
	err = s.Client.Retry(func() error {
		if o.Last != All {
			first, err := s.firstOfLast(&o)
			if err != nil || first.IsZero() {
				return err
			}
			o.From, o.Last = first, All
		}
		n, err := s.search(o.filtered("XRANGE", s.Key, o.From.String(), o.To.String())...)
		step.Total.Store(max(step.Total.Load(), step.Done.Load()+int64(n)))
		for ; n > 0; n-- {
			if err := s.readEntry(&e); err != nil {
				return err
			}
			if err := to.Add(&e); err != nil {
				return err
			}
			s.Client.Progressed()
			o.From, _ = e.ID.Next() // no entry follows the highest id
			step.Add(1)
		}
		return err
	})
	return step.Total.Load() - step.Done.Load(), err
}

// firstOfLast returns the id at which the newest o.Last entries begin, zero if there are none.
func (s *Stream) firstOfLast(o *ReadOptions) (stream.ID, error) {
	n, err := s.search(o.filtered("XREVRANGE", s.Key, o.To.String(), o.From.String(), "COUNT", strconv.FormatInt(o.Last, 10))...)
	var e entryfile.Entry
	for ; n > 0 && err == nil; n-- {
		err = s.readEntry(&e)
	}
	return e.ID, err
}

func (o *ReadOptions) filtered(words ...string) []string {
	if o.Filter != nil {
		words = append(words, "FILTER", o.Filter.String())
	}
	return words
}

// search sends a command that answers a list of entries, and returns their number.
func (s *Stream) search(words ...string) (int, error) {
	if err := s.Client.Send(resp.AppendRequest(nil, words...)); err != nil {
		return 0, err
	}
	return s.Client.AwaitSearch()
}

// readEntry reads the next entry of a reply.
func (s *Stream) readEntry(e *entryfile.Entry) error {
	e.Reset()
	if _, n, err := s.Client.Next(nil); n != 2 {
		return cmp.Or(err, errUnexpected)
	}
	text, _, err := s.Client.Next(e.Data)
	id, ok := stream.ParseID(text, 0)
	if !ok || err != nil {
		return cmp.Or(err, errUnexpected)
	}
	e.ID, e.Data = id, text[:0]
	_, words, err := s.Client.Next(nil)
	if words%2 != 0 {
		return errUnexpected
	}
	for ; words > 0 && err == nil; words-- {
		e.Data, _, err = s.Client.Next(e.Data)
		e.EndWord()
	}
	return err
}

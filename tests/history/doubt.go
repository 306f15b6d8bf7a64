package history

import "slices"

// doubt is the period in which a command in doubt had its effect, if it had one. The zero value
// means no doubt.
type doubt struct{ from, until int64 }

// served has the commands on a key that were carried out, in the order in which they were sent.
type served struct {
	sent     []int64
	answered []int64 // answered[i]: earliest answer to command i or a later one
}

// servedKeys returns a served for each key that is not a stream.
func servedKeys(run *Run) map[string]*served {
	keys := map[string]*served{}
	for i := range run.Ops {
		o := &run.Ops[i]
		if o.Class != Done || o.Key == "" || o.onStream() {
			continue
		}
		if keys[o.Key] == nil {
			keys[o.Key] = &served{}
		}
		s := keys[o.Key]
		s.sent, s.answered = append(s.sent, o.Invoke), append(s.answered, o.Return)
	}
	for _, s := range keys {
		for i := len(s.answered) - 2; i >= 0; i-- {
			s.answered[i] = min(s.answered[i], s.answered[i+1])
		}
	}
	return keys
}

// doubt returns the period in which o, which is in doubt, may have had its effect. The period ends
// when the server answers a command that was sent after o's INDOUBT reply. By then, either the
// leader has o's log entry, or nobody can commit that entry any more. After a lost connection the
// period has no end, because the server may still read the command at any time.
func (s *served) doubt(o *Op) doubt {
	if o.Class != InDoubt || s == nil {
		return doubt{o.Invoke, never}
	}
	if at, _ := slices.BinarySearch(s.sent, o.Return); at < len(s.sent) {
		return doubt{o.Invoke, s.answered[at]}
	}
	return doubt{o.Invoke, never}
}

package restore

import (
	"fmt"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// assess counts what the server's limits remove of the keys that it will get. With keepAll it marks
// the keys, but changes nothing on the server yet.
func (s *Sender) assess(keys []*Key, l *limits) error {
	policies, err := s.readPolicies()
	denied := connect.Code(err) == "NOPERM" && !l.strict && !l.keepAll
	if denied {
		s.note("warning: cannot check whether the server's policies would remove restored data: %v", err)
	} else if err != nil {
		return fmt.Errorf("read the server's policies: %w", err)
	}
	return s.inBatches(keys, func(keys []*Key) error {
		for _, k := range keys {
			if k.taken && !s.merges(k) && !s.Replace && s.SkipExisting {
				continue
			}
			image, to := k.image(), destination{policies: policies}
			if k.isStream {
				to.options = image.Stream.Options()
			}
			if k.taken && s.merges(k) && !denied {
				if err := s.readDestination(k.name, image.Stream.LastID(), &to); err != nil {
					return fmt.Errorf("%v: %w", k.keyName, err)
				}
			}
			l.Keys++
			k.kept = l.assess(k.keyName, image, to)
		}
		return nil
	})
}

// withLimit adds an option to v if that option decides which entries a stream keeps.
func withLimit(v policy.Values, name, text []byte) policy.Values {
	if o, known := policy.Find(name); known && (o <= policy.Overflow || o == policy.TTL || o == policy.Keep) {
		return v.With(o, string(text))
	}
	return v
}

func (s *Sender) readPolicies() (list policy.List, err error) {
	v, err := s.client.Do("XPOLICY", "LIST")
	for _, item := range v.Elems {
		var p policy.Policy
		for pairs := item.Elems; len(pairs) >= 2; pairs = pairs[2:] {
			switch name, text := pairs[0].Text, pairs[1].Text; string(name) {
			case "name":
				p.Name = string(text)
			case "match":
				p.Match = string(text)
			default:
				p.Values = withLimit(p.Values, name, text)
			}
		}
		if p.Values.Len() > 0 {
			list = list.With(p)
		}
	}
	return list, err
}

// readDestination adds the options of the server's stream, and its entries above an id.
func (s *Sender) readDestination(key string, above stream.ID, to *destination) error {
	v, err := s.client.Do("XPOLICY", "EXPLAIN", key)
	if err != nil {
		return err
	}
	for _, row := range v.Elems {
		if e := row.Elems; len(e) == 3 && string(e[2].Text) == "set" {
			to.options = withLimit(to.options, e[0].Text, e[1].Text)
		}
	}
	r := to.policies.StreamRules(key, to.options)
	if r == nil || r.Reject || r.MaxLen == 0 && r.MaxBytes == 0 {
		return nil
	}
	length, err := s.number("XLEN", key) // bounds the loop, which producers could otherwise keep going
	if err != nil {
		return err
	}
	return s.pages(key, above, stream.MaxID, func(page *stream.Stream) bool {
		to.newerEntries, to.newerBytes = to.newerEntries+page.Len(), to.newerBytes+page.DataBytes()
		return to.newerEntries < length
	})
}

// turnOffLimits prepares a merge, in which the options of the server's stream stay.
func (s *Sender) turnOffLimits(k *Key) error {
	if k.kept == nil || k.kept.options == nil {
		return nil
	}
	words := []string{"XCFGSET", k.name}
	for _, o := range k.kept.options {
		words = append(words, o.String(), o.Row().Default)
	}
	_, err := s.client.Do(words...)
	return err
}

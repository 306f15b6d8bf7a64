package restore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

// offerStreams rewrites the offers of a search for deletions that a gap has ended. open has the
// patterns whose last deletion may lie in the gap. A stream that still existed before the gap is
// newer than any of its earlier deletions, so it is offered first.
func (s *Source) offerStreams(b *builder, wanted Choice, open []string, refusal error) error {
	unsure, ok := errors.AsType[*UnsureError](refusal)
	if !ok {
		return refusal
	}
	var offers, searches []Offer
	for _, o := range unsure.Offers {
		if o.AllowDamage { // a running server takes no damaged data
			continue
		}
		if existing, ok := s.offerExisting(b, o, Choice{Patterns: open, DB: wanted.DB}); ok {
			offers = append(offers, existing)
		}
		if o.Number == 0 && !o.EachShard {
			o.About = "an earlier deletion, if there is one"
			o.Choice = &Choice{Patterns: open, DB: wanted.DB, Deleted: true}
			searches = append(searches, o)
		}
	}
	wanted.Patterns = without(wanted.Patterns, open)
	if len(wanted.Patterns) > 0 {
		about := "in addition, the streams that were deleted after the gap"
		offers = append(offers, Offer{Request: s.request, About: about, Choice: &wanted})
	}
	return &UnsureError{unsure.Reason, append(offers, searches...)}
}

// offerExisting builds the state of an offer, and reports whether it has streams of a choice. The
// result asks for these.
func (s *Source) offerExisting(search *builder, o Offer, c Choice) (Offer, bool) {
	b := &builder{Options: search.Options, bundleCache: search.bundleCache, choice: &c}
	from := s.catalog.source(o.Request)
	if from.run(b, func() error { return nil }) != nil {
		return o, false
	}
	streams := slices.DeleteFunc(slices.Clone(b.keys), func(k *Key) bool { return !k.isStream })
	var entries int64
	for _, k := range streams {
		entries += int64(k.image().Stream.Len())
	}
	c.Patterns = without(c.Patterns, c.unmatched(streams))
	o.Choice = &c
	o.About = fmt.Sprintf("%s with %s as of %s, whether deleted since or not",
		cli.Count(int64(len(b.keys)), "key", "keys"), cli.Count(entries, "entry", "entries"),
		ShowMoment(from.plan.newestMS()))
	return o, len(streams) > 0
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return slices.Contains(some, text) })
}

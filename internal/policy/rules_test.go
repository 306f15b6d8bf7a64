package policy

import (
	"reflect"
	"testing"
)

// samples has a value for each kind of option that is not the default of any.
var samples = map[*kind]string{
	count:      "7",
	lifetime:   "1d",
	duration:   "7s",
	durations:  "7s",
	size:       "7kb",
	rate:       "7/1s",
	path:       "seven",
	someText:   "seven",
	expression: ".seven",
}

// sample returns a value of o that is not the default.
func sample(o Option) string {
	r := o.Row()
	for _, word := range r.words {
		if word != r.Default {
			return word
		}
	}
	return samples[r.kind]
}

// rulesOf returns the rules in force for a stream or group, nil if there are none.
func rulesOf(s Scope, own Values) any {
	if s == OfStreams {
		if rules := (List{}).StreamRules("s", own); rules != nil {
			return *rules
		}
	} else if rules := (List{}).GroupRules("s", "g", own); rules != nil {
		return *rules
	}
	return nil
}

// TestRulesHaveAllOptions: each option affects the rules in force, also if no other is set.
func TestRulesHaveAllOptions(t *testing.T) {
	all := Values{}
	for o := range Option(numOptions) {
		all = all.With(o, sample(o))
	}
	for o := range Option(numOptions) {
		// RETRY only changes defaults, and all leaves none.
		if o != Retry && reflect.DeepEqual(rulesOf(o.Scope(), all), rulesOf(o.Scope(), all.Without(o))) {
			t.Errorf("the rules in force do not depend on %s: rules.go must give them a field for it", o)
		}
		if alone := (Values{}).With(o, sample(o)); o.Row().Needs == nil && rulesOf(o.Scope(), alone) == nil {
			t.Errorf("there are no rules in force if only %s is set: rules.go must not return nil then", o)
		}
	}
}

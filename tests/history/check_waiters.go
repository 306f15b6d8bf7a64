package history

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// atLeast returns how long a client has certainly waited if it was told that nothing came.
func (j *judge) atLeast(o *Op) int64 {
	if j.lim.IdleSlack < 0 {
		return 0 // the server's clock may have jumped
	}
	return max(0, o.BlockMS*int64(time.Millisecond)-int64(j.lim.IdleSlack))
}

// waiters checks the answers to clients that waited for elements of lists and sorted sets. Q5:
// clients that wait on the same key are served in the order of their arrival. Q6: a wait does not
// end too early without an element, and a client that cannot be served here gets the reason.
func (j *judge) waiters() {
	sent := map[string]int64{} // by value: when an element was added
	at := map[string][]int{}   // by key: the answered commands that waited there
	for i := range j.run.Ops {
		o := &j.run.Ops[i]
		switch {
		case o.Kind == Put:
			sent[o.Value] = o.Invoke
		case o.Kind != Take || o.BlockMS <= 0 || o.Malformed:
		case o.Class == Done:
			for _, key := range []string{o.Key, o.Also} {
				if key != "" {
					at[key] = append(at[key], i)
				}
			}
			j.saw("Q6", 1)
			if len(o.Elements) == 0 && o.Return-o.Invoke < j.atLeast(o) {
				j.fail("Q6", []int{i}, "%s: nothing came, says the answer after %v", o.Key, time.Duration(o.Return-o.Invoke))
			}
		case o.Class == Refused:
			j.saw("Q6", 1)
			if !sendsAway(o.Text) {
				j.fail("Q6", []int{i}, "%s: this is no reason to send away who waits: %s", o.Key, o.Text)
			}
		}
	}
	if j.lim.InLine > 0 {
		for _, key := range slices.Sorted(maps.Keys(at)) {
			j.turns(key, at[key], sent)
		}
	}
}

// sendsAway reports whether a refusal is a valid end of a wait. It is valid if the error tells the
// client to go elsewhere or try again, or if the client had already left.
func sendsAway(text string) bool {
	return slices.ContainsFunc([]string{"MOVED ", unblocked, "CLUSTERDOWN ", "TRYAGAIN ", "READONLY ", ErrNotSent.Error()},
		func(begin string) bool { return strings.HasPrefix(text, begin) })
}

// turns checks Q5 for the clients that waited at one key. ops is in the order of their requests.
func (j *judge) turns(key string, ops []int, sent map[string]int64) {
	var earlier []int // operations that were not answered yet
	for _, i := range ops {
		o := &j.run.Ops[i]
		earlier = slices.DeleteFunc(earlier, func(n int) bool { return j.run.Ops[n].Return < o.Invoke })
		fromHere := len(o.Elements) > 0 && o.Other == (key != o.Key)
		for _, n := range earlier {
			first := &j.run.Ops[n]
			if !fromHere || first.Node != o.Node || first.Invoke+int64(j.lim.InLine) > o.Invoke {
				continue
			}
			until := first.Invoke + j.atLeast(first) // first was certainly still waiting until then
			if len(first.Elements) > 0 {
				until = sent[first.Elements[0].Value]
			}
			j.saw("Q5", 1)
			if until > o.Return {
				j.fail("Q5", []int{n, i}, "%s: %s went to who asked later", key, o.Elements[0].Value)
			}
		}
		earlier = append(earlier, i)
	}
}

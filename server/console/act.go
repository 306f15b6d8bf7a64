package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
)

// notice is the result of an action, which the next page shows. It is stored in the server, so that
// a crafted link cannot make the console show a text.
type notice struct {
	Text, Command string
	Failed        bool
	user          string
}

// commandBytes is how much of a command a page shows.
const commandBytes = 16 << 10

func shownCommand(words []string) string {
	line := commandLine(words)
	if len(line) > commandBytes {
		return cut(line, commandBytes) + " …"
	}
	return line
}

// button is an action with its parameters, for a template.
type button struct {
	Label, URL string
	Command    string // "" if the command depends on what the user types or selects
}

// Button returns the button of an action, nil if the user may not press it. pairs are the names and
// values of its parameters.
func (v *visit) Button(name string, pairs ...string) *button {
	a, query := actions[name], v.query(pairs)
	words, _ := a.words(form(query)) // only typed words can fail
	if !v.may(words...) {
		return nil
	}
	b := &button{Label: a.label}
	if !a.counts && (!a.selects || query.Has("id")) {
		b.Command = cut(commandLine(words), 2*nameBytes)
	}
	query.Set("do", name)
	b.URL = address("do", query)
	return b
}

// question is the confirmation page for an action that cannot be undone.
type question struct {
	Label, Warning, Command string
	URL, Back               string
	Fields                  url.Values // the form, to be sent again
}

// act runs the action of a form, and redirects to the page that the form came from.
func act(v *visit) answer {
	a, f := actions[v.param("do")], v.form()
	if a == nil {
		return v.report(notice{Text: "There is no such action.", Failed: true})
	}
	if a.selects && len(f["id"]) == 0 {
		return v.report(notice{Text: "Nothing is selected.", Failed: true})
	}
	if a.counts && !v.has("sure") {
		n := v.countLetters(f)
		if n == 0 {
			return v.report(notice{Text: cmp.Or(append(v.Problems, "No dead letter matches.")...), Failed: true})
		}
		f["count"] = []string{strconv.FormatInt(n, 10)}
		v.request.PostForm["count"] = f["count"]
	}
	if a.edited != nil && v.has("more") {
		return v.showFormAgain(nil)
	}
	words, err := a.words(f)
	if a.edited != nil {
		words, err = a.edited(v, f)
	}
	if err != nil {
		return v.report(notice{Text: err.Error(), Failed: true})
	}
	if a.warns != nil && !v.has("sure") {
		q := question{a.label, a.warns(f), shownCommand(words), "do?" + v.request.URL.RawQuery, v.back(), v.request.PostForm}
		return (&frame{visit: v, Name: "question", Page: q}).render()
	}
	return v.report(v.perform(a, f, words))
}

// perform sends the commands of an action, and returns the result of the last one.
func (v *visit) perform(a *action, f form, words []string) notice {
	reply, err := v.carryOut(a, f, words)
	if err == nil && a.next != nil {
		if next := a.next(v, f); next != nil {
			words = next
			reply, err = v.carryOut(a, f, words)
		}
	}
	if err != nil {
		return notice{Text: oom.Unquoted(err.Error()), Command: shownCommand(words), Failed: true}
	}
	return notice{Text: a.done(f, reply), Command: shownCommand(words)}
}

// carryOut sends the command of an action. The error says whether the command may have taken
// effect.
func (v *visit) carryOut(a *action, f form, words []string) (reply resp.Value, err error) {
	if t := v.topology(); a.onNode && t != nil && f.get("node") != "" {
		reply, err = v.sendTo(t, t.Find(f.get("node")), words)
	} else if a.onNode {
		reply, err = v.client.Do(v.ctx, words...)
	} else {
		reply, err = v.send(f.key(), words)
	}
	switch {
	case err == nil && reply.IsNull():
		return reply, a.ifNull
	case err == nil:
		return reply, reply.Err()
	case errors.Is(err, errNoLeader) || errors.Is(err, errUnreached):
		return reply, fmt.Errorf("nothing was done: %w", err)
	}
	return reply, fmt.Errorf("the command may or may not have been done, so look before you try again: %w", err)
}

// report redirects to the page that the form was on, or after a success to the page named by
// "then". After a failure it shows the form again with the user's input.
func (v *visit) report(n notice) answer {
	if n.Failed && v.Unsent() != nil {
		return v.showFormAgain(&n)
	}
	next := v.back()
	n.user = v.User
	if !n.Failed && v.has("then") {
		next = v.param("then")
	}
	return answer{location: v.ownPage(next, "done", v.console.notices.put(n, v.began))}
}

package console

import "net/url"

// A form that fails, or meets an ended login, comes back with all that the user has typed.

// input is the one text that a user types for an action.
type input struct{ Name, Label string }

// subjects are the parameters that say what an action with typed input is about.
var subjects = []string{"do", "db", "key", "group", "id", "name", "option", "then"}

// againView is the page with such a form.
type againView struct {
	Label, Key, URL, Back string
	Input                 input
	Editor                *editor // in place of Input
}

func (a *action) takesInput() bool { return a != nil && (a.input.Name != "" || a.edited != nil) }

// Unsent returns the parameters of a form with typed input, nil for any other request. The form to
// log in passes them on.
func (v *visit) Unsent() url.Values {
	a := actions[v.param("do")]
	if !a.takesInput() || len(v.request.PostForm) == 0 {
		return nil
	}
	return v.parameters(subjects, editorInputs, []string{a.input.Name})
}

func (v *visit) parameters(lists ...[]string) url.Values {
	some := url.Values{}
	for _, names := range lists {
		for _, name := range names {
			if v.has(name) {
				some[name] = v.request.Form[name]
			}
		}
	}
	return some
}

// again answers with the form of the request, below a notice that may be nil.
func (v *visit) again(n *notice) answer {
	a := actions[v.param("do")]
	p := againView{Label: a.label, Key: v.param("key"), URL: address("do", v.parameters(subjects)), Back: v.back(), Input: a.input}
	if a.edited != nil {
		p.Editor = &editor{Label: p.Label, URL: p.URL, Back: p.Back, Rows: typedRows(form(v.request.Form)), Escapes: v.has("escapes"), Warned: v.param("warned")}
		if v.has("more") {
			p.Editor.Rows = append(p.Editor.Rows, editorRow{})
		}
	}
	return (&frame{visit: v, Name: "again", Page: p, Notice: n}).render()
}

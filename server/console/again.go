package console

import "net/url"

// If a form fails or its login has expired, the form is shown again with all of the user's input.

// input is the one text that a user types for an action.
type input struct{ Name, Label string }

// subjects are the parameters that say what an action with typed input is about.
var subjects = []string{"do", "db", "key", "group", "id", "name", "option", "then"}

// retryView is the page that shows such a form again.
type retryView struct {
	Label, Key, URL, Back string
	Input                 input
	Editor                *editor // used instead of Input
}

func (a *action) takesInput() bool { return a != nil && (a.input.Name != "" || a.edited != nil) }

// Unsent returns the parameters of a form with user input, or nil for any other request. The login
// form passes them on.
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

// showFormAgain answers with the form of the request, below a notice that may be nil.
func (v *visit) showFormAgain(n *notice) answer {
	a := actions[v.param("do")]
	p := retryView{Label: a.label, Key: v.param("key"), URL: address("do", v.parameters(subjects)), Back: v.back(), Input: a.input}
	if a.edited != nil {
		p.Editor = &editor{
			Label:   p.Label,
			URL:     p.URL,
			Back:    p.Back,
			Rows:    submittedRows(form(v.request.Form)),
			Escapes: v.has("escapes"),
			Warned:  v.param("warned"),
		}
		if v.has("more") {
			p.Editor.Rows = append(p.Editor.Rows, editorRow{})
		}
	}
	return (&frame{visit: v, Name: "again", Page: p, Notice: n}).render()
}

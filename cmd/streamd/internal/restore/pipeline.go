package restore

import (
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// request is a command whose reply is no array.
type request struct {
	words   []string
	reply   string
	refusal error // an error reply that would come again
	doubted bool  // an earlier attempt may have been carried out
}

func ask(words ...string) *request { return &request{words: words} }

// exchange sends independent requests together, and repeats each until it is answered.
func exchange(c *connect.Client, open ...*request) error {
	return c.Retry(func() (first error) {
		if err := c.Connect(); err != nil {
			return err
		}
		var out []byte
		for _, r := range open {
			out = resp.AppendRequest(out, r.words...)
		}
		sent, broken := open, c.Send(out)
		open = nil
		for _, r := range sent {
			text, err := []byte(nil), broken
			if broken == nil {
				if text, _, err = c.Next(nil); connect.Code(err) == "" {
					broken = err
				}
			}
			if err == nil || !connect.Passes(err) {
				r.reply, r.refusal = string(text), err
				c.Progressed()
				continue
			}
			if open, r.doubted = append(open, r), r.doubted || connect.InDoubt(err); first == nil {
				first = err
			}
		}
		return first
	})
}

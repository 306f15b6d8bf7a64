package connect

import (
	"cmp"

	"github.com/streamd/streamd/resp"
)

// pipelined is how many commands DoAll sends at a time.
const pipelined = 1024

// DB returns the database of the next request.
func (c *Client) DB() int { return c.options.DB }

// Select sends the next requests to another database.
func (c *Client) Select(db int) {
	if db != c.options.DB {
		c.Close()
		c.options.DB = db
	}
}

// OnceAll sends commands once, in a pipeline. Error replies are among the replies.
func (c *Client) OnceAll(commands ...[]string) (replies []resp.Value, err error) {
	var requests []byte
	for _, words := range commands {
		requests = resp.AppendRequest(requests, words...)
	}
	if err := c.Send(requests); err != nil {
		return nil, err
	}
	replies = make([]resp.Value, len(commands))
	for i := range replies {
		if replies[i], err = c.replies.Read(); err != nil {
			return nil, c.lost(err)
		}
	}
	return replies, nil
}

// DoAll is Do for commands that may run in any order. Lasting errors of single commands are among
// the replies.
func (c *Client) DoAll(commands ...[]string) ([]resp.Value, error) {
	replies := make([]resp.Value, len(commands))
	var open []int // the commands that were begun and have no reply yet
	next := 0
	return replies, c.Retry(func() (passing error) {
		for passing == nil && (len(open) > 0 || next < len(commands)) {
			for ; len(open) < pipelined && next < len(commands); next++ {
				open = append(open, next)
			}
			batch := make([][]string, len(open))
			for i, at := range open {
				batch[i] = commands[at]
			}
			got, err := c.OnceAll(batch...)
			if err != nil {
				return err
			}
			sent := open
			open = nil
			for i, at := range sent {
				if replies[at] = got[i]; Passes(got[i].Err()) {
					open, passing = append(open, at), cmp.Or(passing, got[i].Err())
				} else {
					c.Progressed()
				}
			}
		}
		return passing
	})
}

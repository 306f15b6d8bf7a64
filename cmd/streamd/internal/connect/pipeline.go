package connect

import (
	"cmp"

	"github.com/streamd/streamd/resp"
)

// pipelined is how many commands DoAll sends at a time.
const pipelined = 1024

// OnceAll sends commands once, in a pipeline. Error replies are among the replies. With an error,
// it returns the replies that have arrived.
func (c *Client) OnceAll(commands ...[]string) (replies []resp.Value, err error) {
	var requests []byte
	for _, words := range commands {
		requests = resp.AppendRequest(requests, words...)
	}
	if err := c.Send(requests); err != nil {
		return nil, err
	}
	for range commands {
		v, err := c.conn.Read()
		if err != nil {
			return replies, c.closeAfter(err)
		}
		replies = append(replies, v)
	}
	return replies, nil
}

// DoAll is Do for commands that may run in any order. Errors that are not retryable are returned
// among the replies.
func (c *Client) DoAll(commands ...[]string) ([]resp.Value, error) {
	replies, _, err := c.DoAllInDoubt(commands...)
	return replies, err
}

// DoAllInDoubt is DoAll, and reports for each command whether it may have run twice.
func (c *Client) DoAllInDoubt(commands ...[]string) (replies []resp.Value, inDoubt []bool, err error) {
	replies, inDoubt = make([]resp.Value, len(commands)), make([]bool, len(commands))
	var open []int // the commands that were begun and have no reply yet
	next := 0
	return replies, inDoubt, c.Retry(func() error {
		first := c.Connect()
		for first == nil && (len(open) > 0 || next < len(commands)) {
			for ; len(open) < pipelined && next < len(commands); next++ {
				open = append(open, next)
			}
			batch := make([][]string, len(open))
			for i, at := range open {
				batch[i] = commands[at]
			}
			got, lost := c.OnceAll(batch...)
			sent := open
			open = nil
			for i, at := range sent {
				err := lost
				if i < len(got) {
					replies[at], err = got[i], got[i].Err()
				}
				if Retryable(err) {
					open, first, inDoubt[at] = append(open, at), cmp.Or(first, err), inDoubt[at] || InDoubt(err)
				} else {
					c.Progressed()
				}
			}
		}
		return first
	})
}

package resp

import "io"

// Client sends requests over a connection and reads the replies. The caller sets any deadlines on
// the connection. A Client belongs to one goroutine.
type Client struct {
	*Reader
	conn io.Writer
	out  []byte // requests that Flush sends
}

// NewClient returns a Client of conn.
func NewClient(conn io.ReadWriter) *Client { return &Client{Reader: NewReader(conn), conn: conn} }

// Queue adds a request to those that Flush sends.
func (c *Client) Queue(words ...string) { c.out = AppendRequest(c.out, words...) }

// QueueBytes is Queue for words that are bytes.
func (c *Client) QueueBytes(words ...[]byte) { c.out = AppendRequest(c.out, words...) }

// Flush sends the queued requests in one write. Read returns their replies, in the same order.
func (c *Client) Flush() error {
	_, err := c.conn.Write(c.out)
	c.out = c.out[:0]
	return err
}

// Do sends a request and returns its reply. An error reply is a Value too, see Value.Err.
func (c *Client) Do(words ...string) (Value, error) {
	c.Queue(words...)
	if err := c.Flush(); err != nil {
		return Value{}, err
	}
	return c.Read()
}

package origin

import (
	"bytes"
	"io"
	"math"
	"strings"

	"github.com/streamd/streamd/resp"
)

// driftBytes is how far the position may move without an item before the sink hears of it. A source
// that sends only PING for days forgets the position that the sink knows.
const driftBytes = 64 << 10

// conversation is one with the source, over one connection.
type conversation struct {
	link *Link
	conn io.Writer
	in   input
	sink Sink
	acks acks

	full        bool     // a snapshot comes before the commands
	now         Position // behind the last command
	at          Position // the same, but in a transaction the position before it
	transaction bool     // MULTI came, and not yet EXEC
	item        Item     // what the sink gets
}

func (c *conversation) send(request []byte) error {
	_, err := c.conn.Write(request)
	return err
}

// follow hands on what the source sends. known is the id under which the sink knows it.
func (c *conversation) follow(known string) error {
	if c.full {
		if err := c.snapshot(known != ""); err != nil {
			return err
		}
		known = c.at.ID
	} else if err := c.sink.Begin(false); err != nil {
		return err
	}
	c.now, c.item = c.at, Item{At: c.at}
	c.link.progress.follow(c.at.Offset, c.in.used(), c.acks.offset)
	c.acks.begin(c.at, known)
	if c.at.ID != known {
		if err := c.take(Item{At: c.at}); err != nil {
			return err
		}
	}
	for {
		args, size, err := c.in.command()
		if err != nil {
			if c.in.err == nil {
				err = c.link.refused("one of its commands cannot be read: %v", err)
			}
			return err
		}
		if err := c.command(args, size); err != nil {
			return err
		}
	}
}

// command hands on a command of the source, unless it is about the conversation.
func (c *conversation) command(args [][]byte, size int) error {
	c.now.Offset += int64(size)
	var ended, asked bool
	switch aboutConversation(args) {
	case "":
		if !c.transaction {
			c.at = c.now
		}
		return c.take(Item{Command: args, DB: c.now.DB, Together: c.transaction, At: c.at})
	case "SELECT":
		db, ok := resp.ParseInt(args[len(args)-1])
		if !ok || db < 0 || db > math.MaxInt32 {
			return c.link.refused("it selects the database %.100q", args[len(args)-1])
		}
		c.now.DB = int(db)
	case "MULTI":
		c.transaction = true
	case "EXEC":
		c.transaction, ended = false, c.item.Together
	case "REPLCONF":
		asked = len(args) > 1 && bytes.EqualFold(args[1], []byte("GETACK"))
	}
	if c.transaction {
		return nil
	}
	c.at = c.now
	if ended || c.at.Offset-c.item.At.Offset >= driftBytes {
		if err := c.take(Item{At: c.at}); err != nil {
			return err
		}
	}
	c.link.progress.taken.Store(c.at.Offset)
	if asked {
		c.acks.ask()
	}
	return nil
}

// aboutConversation returns the name of a command that is not for the sink, "" for others.
func aboutConversation(args [][]byte) string {
	if len(args) == 0 {
		return "an empty line"
	}
	for _, name := range [...]string{"PING", "EXEC", "MULTI", "SELECT", "REPLCONF"} {
		if len(args[0]) == len(name) && strings.EqualFold(string(args[0]), name) {
			return name
		}
	}
	return ""
}

// take hands on an item.
func (c *conversation) take(item Item) error {
	c.item = item
	if !item.Together {
		c.acks.item.Store(item.At.Offset)
	}
	if err := c.sink.Take(&c.item); err != nil {
		return err
	}
	if !item.Together {
		c.link.progress.taken.Store(item.At.Offset)
	}
	return nil
}

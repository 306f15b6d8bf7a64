package origin

import (
	"bytes"
	"io"
	"math"
	"strings"

	"github.com/streamd/streamd/resp"
)

// driftBytes is how far the offset may advance without an item before the sink gets the new
// position. Otherwise, if the source sent only PING for days, the sink's position would drop out of
// the source's backlog.
const driftBytes = 64 << 10

// conversation is one replication session with the source, over one connection.
type conversation struct {
	link *Link
	conn io.Writer
	in   input
	sink Sink
	acks acks

	full        bool     // a snapshot comes before the commands
	now         Position // position after the last command
	at          Position // equals now, except in a transaction: then the position before MULTI
	transaction bool     // MULTI was read, but EXEC not yet
	item        Item     // the item most recently passed to the sink
}

func (c *conversation) send(request []byte) error {
	_, err := c.conn.Write(request)
	return err
}

// follow passes the source's data to the sink. known is the replication id under which the sink
// knows the source.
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

// command passes a command of the source to the sink, unless it is a control command such as PING
// or SELECT.
func (c *conversation) command(args [][]byte, size int) error {
	c.now.Offset += int64(size)
	var ended, asked bool
	switch controlCommand(args) {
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

// controlCommand returns the name of a control command, which the sink does not get. It returns ""
// for all other commands.
func controlCommand(args [][]byte) string {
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

// take passes an item to the sink.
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

package admin

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// pubsubRows are the commands that publish and subscribe. The channels of S… commands are sharded:
// in a cluster they belong to the node that has their slot.
func pubsubRows() []command.Spec {
	listen := command.PubSub | command.NoScript | command.Loading | command.Stale
	publishing := command.PubSub | command.Loading | command.Stale | command.Fast
	report := command.PubSub | command.Loading | command.Stale
	const perName = "O(N) for N channels"
	slots := func(last int) []command.KeySpec {
		return []command.KeySpec{{Index: 1, Last: last, Step: 1, Flags: command.KeyNotKey}}
	}
	const listener = command.OwnConnection | command.Subscriber | command.Pushes
	const publisher = command.AnyConnection | command.Publishes
	rows := []command.Spec{
		{Name: "subscribe", Arity: -2, Flags: listen | command.DenyOOM, Since: "2.0.0", Args: "channel [channel ...]", Channels: command.ChannelAll,
			Summary: "Subscribes to channels.", Complexity: perName,
			Traits: listener, Local: subscriber(session.Channel, "subscribe")},
		{Name: "unsubscribe", Arity: -1, Flags: listen, Since: "2.0.0", Args: "[channel [channel ...]]",
			Summary: "Ends subscriptions to channels, all if none is named.", Complexity: perName,
			Traits: listener, Local: unsubscriber(session.Channel, "unsubscribe")},
		{Name: "psubscribe", Arity: -2, Flags: listen | command.DenyOOM, Since: "2.0.0", Args: "pattern [pattern ...]", Channels: command.ChannelPatterns,
			Summary: "Subscribes to all channels whose names match.", Complexity: "O(N) for N patterns",
			Traits: listener, Local: subscriber(session.Pattern, "psubscribe")},
		{Name: "punsubscribe", Arity: -1, Flags: listen, Since: "2.0.0", Args: "[pattern [pattern ...]]",
			Summary: "Ends subscriptions by pattern, all if none is named.", Complexity: "O(N) for N patterns",
			Traits: listener, Local: unsubscriber(session.Pattern, "punsubscribe")},
		{Name: "ssubscribe", Arity: -2, Flags: listen | command.DenyOOM, Since: "7.0.0", Args: "shardchannel [shardchannel ...]", Keys: slots(-1), Channels: command.ChannelAll,
			Summary: "Subscribes to shard channels, in a cluster at a replica of their shard.", Complexity: perName,
			Traits: listener, Local: subscriber(session.ShardChannel, "ssubscribe")},
		{Name: "sunsubscribe", Arity: -1, Flags: listen, Since: "7.0.0", Args: "[shardchannel [shardchannel ...]]", Keys: slots(-1),
			Summary: "Ends subscriptions to shard channels, all if none is named.", Complexity: perName,
			Traits: listener, Local: unsubscriber(session.ShardChannel, "sunsubscribe")},
		{Name: "publish", Arity: 3, Flags: publishing, Since: "2.0.0", Args: "channel message", Channels: command.ChannelFirst,
			Summary: "Sends a message to the current subscribers; it is not kept.", Complexity: "O(N+M) for N subscribers and M patterns",
			Traits: publisher, Local: publish},
		{Name: "spublish", Arity: 3, Flags: publishing, Since: "7.0.0", Args: "shardchannel message", Keys: slots(0), Channels: command.ChannelFirst,
			Summary: "Sends a message to the current subscribers of a shard channel.", Complexity: "O(N) for N subscribers",
			Traits: publisher, Local: publishShard},
		{Name: "pubsub", Arity: -2, Since: "2.8.0", Container: true,
			Summary: "Tells who listens to what.", Complexity: "See its subcommands"},
		{Name: "pubsub|channels", Arity: -2, Flags: report, Since: "2.8.0", Args: "[pattern]",
			Summary: "Lists the channels that have subscribers.", Complexity: "O(N) for N channels",
			Traits: command.AnyConnection, Local: activeChannels(session.Channel)},
		{Name: "pubsub|numpat", Arity: 2, Flags: report, Since: "2.8.0",
			Summary: "Counts the patterns that have subscribers.", Complexity: "O(1)",
			Traits: command.AnyConnection, Local: func(c *command.Ctx) { c.W.Int(int64(c.Node.PubSub.Len(session.Pattern))) }},
		{Name: "pubsub|numsub", Arity: -2, Flags: report, Since: "2.8.0", Args: "[channel [channel ...]]",
			Summary: "Counts the subscribers of each channel, not those by pattern.", Complexity: "O(N) for N channels",
			Traits: command.AnyConnection, Local: countSubscribers(session.Channel)},
		{Name: "pubsub|shardchannels", Arity: -2, Flags: report, Since: "7.0.0", Args: "[pattern]",
			Summary: "Lists the shard channels that have subscribers.", Complexity: "O(N) for N channels",
			Traits: command.AnyConnection, Local: activeChannels(session.ShardChannel)},
		{Name: "pubsub|shardnumsub", Arity: -2, Flags: report, Since: "7.0.0", Args: "[shardchannel [shardchannel ...]]",
			Summary: "Counts the subscribers of each shard channel.", Complexity: "O(N) for N channels",
			Traits: command.AnyConnection, Local: countSubscribers(session.ShardChannel)},
		command.HelpRow("pubsub", "pubsub", "6.2.0", 0),
	}
	for i := range rows {
		rows[i].Group = "pubsub"
	}
	return rows
}

// publish sends a message to the clients of all nodes. The reply counts only the clients of this
// node that got it.
func publish(c *command.Ctx) {
	c.Node.Spread(c.Args[1], c.Args[2])
	c.W.Int(int64(c.Node.PubSub.Publish(c.Args[1], c.Args[2])))
}

func publishShard(c *command.Ctx) {
	c.Node.SpreadShard(c.Args[1], c.Args[2])
	c.W.Int(int64(c.Node.PubSub.PublishShard(c.Args[1], c.Args[2])))
}

// subscriber returns a command that subscribes to each of its arguments, with a confirmation for
// each.
func subscriber(kind session.Kind, verb string) func(*command.Ctx) {
	return func(c *command.Ctx) {
		for _, name := range c.Args[1:] {
			c.Node.PubSubOf(c.S).Subscribe(c.S, kind, name)
			confirm(c, kind, verb, name)
		}
	}
}

// unsubscriber returns a command that ends the named subscriptions, or all subscriptions of its
// kind.
func unsubscriber(kind session.Kind, verb string) func(*command.Ctx) {
	return func(c *command.Ctx) {
		names := c.Args[1:]
		if len(names) == 0 {
			names = nil // must not append to the arguments
			for _, name := range c.S.Subs.Names(kind) {
				names = append(names, []byte(name))
			}
			if len(names) == 0 {
				confirm(c, kind, verb, nil)
			}
		}
		for _, name := range names {
			c.Node.PubSubOf(c.S).Unsubscribe(c.S, kind, name)
			confirm(c, kind, verb, name)
		}
	}
}

// confirm sends the confirmation of a subscription, with the client's number of subscriptions. A
// nil name means that the client had no subscription to end. Confirmations are pushes, so CLIENT
// REPLY OFF and SKIP do not suppress them.
func confirm(c *command.Ctx, kind session.Kind, verb string, name []byte) {
	start := c.W.Len()
	c.W.Push(3)
	c.W.BulkString(verb)
	if name == nil {
		c.W.Null()
	} else {
		c.W.Bulk(name)
	}
	c.W.Int(int64(c.S.Subs.Shown(kind)))
	if c.S.ReplyOff || c.S.Skipping {
		c.Node.PubSub.Confirm(c.S, c.W.Buf[start:])
		c.W.Rewind(start)
	}
}

func activeChannels(kind session.Kind) func(*command.Ctx) {
	return func(c *command.Ctx) {
		var pattern []byte
		switch len(c.Args) {
		case 2:
		case 3:
			pattern = c.Args[2]
		default:
			c.W.Error(command.BadSubcommand(c.Args))
			return
		}
		writeNames(c.W, c.Node.PubSub.Names(kind, pattern))
	}
}

func countSubscribers(kind session.Kind) func(*command.Ctx) {
	return func(c *command.Ctx) {
		c.W.Array(2 * (len(c.Args) - 2))
		for _, name := range c.Args[2:] {
			c.W.Bulk(name)
			c.W.Int(int64(c.Node.PubSub.Subscribers(kind, name)))
		}
	}
}

func writeNames(w *resp.Writer, names []string) {
	w.Array(len(names))
	for _, name := range names {
		w.BulkString(name)
	}
}

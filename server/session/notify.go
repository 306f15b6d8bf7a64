package session

import (
	"bytes"
	"strconv"
)

// fieldChannels are the letters of notify-keyspace-events for the channels that tell of fields of hashes.
const fieldChannels = "STIV"

// Notify publishes a keyspace event, if events of its class (a letter of notify-keyspace-events) are on. fields are those of a hash that it
// is about; see NotifiesFields.
func (n *Node) Notify(db int, class byte, event string, key []byte, fields [][]byte) {
	if !n.Settings.Notify(class) {
		return
	}
	var scratch [160]byte
	if n.Settings.Notify('K') {
		n.PubSub.Publish(append(eventChannel(scratch[:0], "__keyspace@", db), key...), []byte(event))
	}
	if n.Settings.Notify('E') {
		n.PubSub.Publish(append(eventChannel(scratch[:0], "__keyevent@", db), event...), key)
	}
	if len(fields) > 0 && n.NotifiesFields() {
		n.notifyFields(db, event, key, fields)
	}
}

// eventChannel appends what the names of channels for events in a database begin with.
func eventChannel(to []byte, prefix string, db int) []byte {
	return append(strconv.AppendInt(append(to, prefix...), int64(db), 10), "__:"...)
}

// NotifiesFields reports whether there are subscribers, and channels that tell them which fields or
// members an event is about.
func (n *Node) NotifiesFields() bool {
	if !n.Settings.Notify('h') && !n.Settings.Notify('s') || n.PubSub.Len(Channel)+n.PubSub.Len(Pattern) == 0 {
		return false
	}
	for i := range len(fieldChannels) {
		if n.Settings.Notify(fieldChannels[i]) {
			return true
		}
	}
	return false
}

// notifyFields publishes which fields of the hash at key an event is about. A channel is left out where nobody could tell its parts: no
// event has a '|' in its name, but a key may have a newline.
func (n *Node) notifyFields(db int, event string, key []byte, fields [][]byte) {
	channel := func(prefix string) []byte { return eventChannel(nil, prefix, db) }
	var list []byte // each field behind its length: 1:a,2:bc
	for i, field := range fields {
		if i > 0 {
			list = append(list, ',')
		}
		list = appendCounted(list, field)
	}
	if n.Settings.Notify('S') {
		n.PubSub.Publish(append(channel("__subkeyspace@"), key...), append([]byte(event+"|"), list...))
	}
	if n.Settings.Notify('T') {
		n.PubSub.Publish(append(channel("__subkeyevent@"), event...), append(append(appendCounted(nil, key), '|'), list...))
	}
	if n.Settings.Notify('I') && !bytes.Contains(key, []byte("\n")) {
		for _, field := range fields {
			n.PubSub.Publish(append(append(append(channel("__subkeyspaceitem@"), key...), '\n'), field...), []byte(event))
		}
	}
	if n.Settings.Notify('V') {
		n.PubSub.Publish(append(append(append(channel("__subkeyspaceevent@"), event...), '|'), key...), list)
	}
}

func appendCounted(to, text []byte) []byte {
	return append(append(strconv.AppendInt(to, int64(len(text)), 10), ':'), text...)
}

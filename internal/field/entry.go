package field

// Room has room for the text of an int64. A stream stores such values as numbers.
type Room = [20]byte

// Entry is an entry whose fields can be read in place.
type Entry interface {
	// Field returns the value of the last field with a name. The value may refer to room.
	Field(name string, room *Room) (value []byte, ok bool)
}

// List is an Entry that alternates names and values.
type List [][]byte

// Field implements Entry.
func (l *List) Field(name string, _ *Room) (value []byte, ok bool) { return Get(*l, name) }

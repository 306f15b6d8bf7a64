package lua

// askBytes is the size from which an allocation asks State.Allocate first.
const askBytes = 256 << 10

// ask ends the program if there is no memory for so many bytes.
func (L *State) ask(bytes int) {
	if bytes >= askBytes && L.Allocate != nil && !L.Allocate(bytes) {
		L.Poll()
	}
}

// TooLong reports whether a string would exceed MaxString. Otherwise it calls Count.
func (L *State) TooLong(size int) bool {
	if size > L.MaxString {
		return true
	}
	L.Count(size)
	return false
}

// Count notes a new string. After each askBytes, it asks for the memory of the string and one copy.
// If the string is longer than the last one, only the difference counts, because callers report each
// step of a growing buffer.
func (L *State) Count(size int) {
	L.unasked += size
	if size > L.lastSize {
		L.unasked -= L.lastSize
	}
	L.lastSize = size
	if L.unasked >= askBytes {
		L.unasked = 0
		L.ask(max(2*size, askBytes))
	}
}

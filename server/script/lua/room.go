package lua

// askBytes is the size from which an allocation asks State.Allocate first.
const askBytes = 256 << 10

// ask ends the program if there is no memory for so many bytes.
func (L *State) ask(bytes int) {
	if bytes >= askBytes && L.Allocate != nil && !L.Allocate(bytes) {
		L.Poll()
	}
}

// TooLong reports whether a string would exceed MaxString. Otherwise it asks for the memory of the
// string and one copy. A buffer that grows in small steps asks once for each askBytes.
func (L *State) TooLong(size int) bool {
	if size > L.MaxString {
		return true
	}
	if size >= askBytes && (size <= L.asked || size >= L.asked+askBytes) {
		L.asked = size
		L.ask(2 * size)
	}
	return false
}

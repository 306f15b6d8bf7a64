package machine

import "strings"

// HandedBack begins Source.Addr if another server has taken over the keys. Its address follows.
// Such a machine stands still like any that Follows, but nothing is copied into it.
const HandedBack = "handed back to "

// HandedBackTo returns the address of the server that has taken over the keys, or "".
func (m *Machine) HandedBackTo() string {
	if to, ok := strings.CutPrefix(m.source.Addr, HandedBack); ok {
		return to
	}
	return ""
}

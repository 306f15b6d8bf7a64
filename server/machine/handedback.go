package machine

import "strings"

// HandedBack is the prefix of Source.Addr if another server has taken over the keys. That server's
// address follows. The machine is passive, like any machine that Follows, but nothing is copied
// into it.
const HandedBack = "handed back to "

// HandedBackTo returns the address of the server that has taken over the keys, or "".
func (m *Machine) HandedBackTo() string {
	if to, ok := strings.CutPrefix(m.source.Addr, HandedBack); ok {
		return to
	}
	return ""
}

package session

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

const (
	maxExamples     = 10
	exampleEveryMS  = 1000 // an example is kept this long, so that most commands are only counted
	exampleKeyBytes = 128
)

// CrossSlot has the latest commands and scripts that used keys of several slots on this node.
type CrossSlot struct {
	LastScriptMS int64              // 0: there was none
	Examples     []CrossSlotExample // one for each command or script, the oldest first
}

// CrossSlotExample is one use of keys of several slots.
type CrossSlotExample struct {
	AtMS    int64    `json:"at_ms"`
	Command string   `json:"command"` // name of the command or function, or hash of the script
	Script  bool     `json:"script"`
	Keys    []string `json:"keys"`   // two that are in different slots
	Client  string   `json:"client"` // address of the client, and its name if it has one

	slot int // slot of the first key
}

// Renew begins a new example for a command, to which the caller adds keys. It returns nil if the
// new example would replace a recent one.
func (x *CrossSlot) Renew(command string, script bool, s *Session, nowMS int64) *CrossSlotExample {
	old := slices.IndexFunc(x.Examples, func(e CrossSlotExample) bool { return e.Command == command && e.Script == script })
	if old < 0 && len(x.Examples) == maxExamples {
		old = 0
	}
	if old >= 0 {
		if age := nowMS - x.Examples[old].AtMS; age >= 0 && age < exampleEveryMS {
			return nil
		}
		x.Examples = slices.Delete(x.Examples, old, old+1)
	}
	client := s.Conn.RemoteAddr()
	if s.Name != "" {
		client += " " + s.Name
	}
	x.Examples = append(x.Examples, CrossSlotExample{AtMS: nowMS, Command: command, Script: script, Client: client})
	return &x.Examples[len(x.Examples)-1]
}

// AddKeys keeps the first key, and the first one of another slot.
func (e *CrossSlotExample) AddKeys(keys ...[]byte) {
	for _, key := range keys {
		if len(e.Keys) == 2 {
			return
		}
		if slot := machine.Slot(key); len(e.Keys) == 0 || slot != e.slot {
			e.slot, e.Keys = slot, append(e.Keys, resp.Printable(string(key[:min(len(key), exampleKeyBytes)]), ""))
		}
	}
}

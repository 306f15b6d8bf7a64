package script

import (
	"bytes"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
)

// Flags are what the first line of a script says about it: #!lua flags=no-writes,allow-stale.
type Flags uint8

const (
	// Declared tells that there is such a line. Without it a script is as those before Redis 7: each of its commands is judged alone.
	Declared Flags = 1 << iota
	// NoWrites and the following flags have the order of library.FlagNames.
	NoWrites
	AllowOOM
	AllowStale
	NoCluster
	AllowCrossSlot
)

// FlagsOf returns what the first line of a text says, nothing if that is wrong.
func FlagsOf(text []byte) Flags {
	if !bytes.HasPrefix(text, []byte("#!")) {
		return 0
	}
	line, _, _ := bytes.Cut(text, []byte("\n"))
	s := Script{Text: string(line) + "\n"}
	if _, err := s.readShebang(); err != nil {
		return 0
	}
	return s.Flags
}

// readShebang sets the flags and returns the program without its first line, whose end stays: so lines keep their numbers.
func (s *Script) readShebang() (code string, err error) {
	if !strings.HasPrefix(s.Text, "#!") {
		return s.Text, nil
	}
	end := strings.IndexByte(s.Text, '\n')
	if end < 0 {
		return "", resp.Error("ERR Invalid script shebang")
	}
	words := strings.Fields(s.Text[:end])
	if words[0] != "#!lua" {
		return "", resp.Error("ERR Unexpected engine in script shebang: " + words[0]).Safe()
	}
	s.Flags = Declared
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return "", resp.Error("ERR Unknown lua shebang option: " + word).Safe()
		}
		for name := range strings.SplitSeq(list, ",") {
			if bit := slices.Index(library.FlagNames[:], name); bit >= 0 {
				s.Flags |= NoWrites << bit
			} else if list != "" {
				return "", resp.Error("ERR Unexpected flag in script shebang: " + name).Safe()
			}
		}
	}
	return s.Text[end:], nil
}

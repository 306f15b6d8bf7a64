package definitions

import (
	"fmt"
	"strings"
)

// The YAML library builds a tree of the whole file, and a plan is rehearsed with all definitions.
// Both take far more memory than the text, so Parse estimates it first. The sizes are measured.
const (
	bytesPerByte       = 8
	bytesPerLine       = 40
	bytesPerMember     = 500 // a name and its value, or an element of a list
	bytesPerDefinition = 4 << 10
)

// treeBytes estimates the memory for parsing a text. Each member needs one of a few signs.
func treeBytes(text string) int64 {
	var members int64
	for _, sign := range []string{":", ",", "?", "[", "{", "- ", "-\n", "-\r"} {
		members += int64(strings.Count(text, sign))
	}
	return members*bytesPerMember + int64(strings.Count(text, "\n"))*bytesPerLine + int64(len(text))*bytesPerByte
}

func tooLarge(memoryBytes int64) Mistakes {
	return Mistakes{{1, fmt.Sprintf("the file is too large for the %d MiB of memory that this process may use: "+
		"give it more, apply the file in parts without --prune, or let a policy cover many streams", memoryBytes>>20)}}
}

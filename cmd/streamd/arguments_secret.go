package main

import (
	"os"
	"strings"
	"unsafe"

	"github.com/streamd/streamd/server/settings"
)

// secretPart marks text to hide: the argument with the index word, from the byte offset from to its
// end.
type secretPart struct{ word, from int }

// secretParts finds the passwords in a command line: in --requirepass and similar directives, in
// the tools' --password, and in the rules of users.
func secretParts(args []string) (parts []secretPart) {
	hides, many := false, false // hides: hide the next word; many: hide all up to the next flag
	for i, word := range args {
		name, isFlag := strings.CutPrefix(word, "--")
		end := strings.IndexAny(name, "= \t")
		switch {
		case hides: // the word is hidden even if it looks like a flag
			parts = append(parts, secretPart{i, 0})
			hides = many
			if many && i+1 < len(args) && strings.HasPrefix(args[i+1], "--") {
				hides, many = false, false
			}
		case !isFlag:
		case end >= 0:
			if isSecretFlag(name[:end]) {
				parts = append(parts, secretPart{i, len("--") + end + 1})
			}
		default:
			hides, many = isSecretFlag(name), strings.EqualFold(name, "user")
		}
	}
	return parts
}

func isSecretFlag(name string) bool {
	return strings.HasSuffix(name, "password") || settings.IsSecret(name)
}

// hideSecrets overwrites the passwords in the memory where the system keeps the command line, so
// that ps does not show them to other users of the machine. The strings of os.Args point into that
// memory, except on Windows. hideSecrets therefore puts intact copies into os.Args first.
func hideSecrets() {
	args := os.Args[1:]
	for _, part := range secretParts(args) {
		kept := args[part.word]
		args[part.word] = strings.Clone(kept)
		memory := unsafe.Slice(unsafe.StringData(kept), len(kept))
		for i := part.from; i < len(memory); i++ {
			memory[i] = '*'
		}
	}
}

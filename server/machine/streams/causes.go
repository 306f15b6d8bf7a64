package streams

import (
	"bytes"
	"slices"
)

// BYCAUSE groups errors as a person would: by the line that says what went wrong, without the
// details that differ from message to message.

// causeSteps is the work of finding a cause, in the steps of a filter.
const causeSteps = 4

// headline returns the exception of a Python traceback, and the first line of any other error.
func headline(text []byte) []byte {
	const frame = "\n  File \""
	for rest := text; ; {
		var found bool
		if _, rest, found = bytes.Cut(rest, []byte(frame)); !found {
			line, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
			return line
		}
		for _, next, _ := bytes.Cut(rest, []byte("\n")); len(next) > 0; _, next, _ = bytes.Cut(next, []byte("\n")) {
			rest = next
			if next[0] > ' ' {
				text = next // a chained exception may follow
				break
			}
		}
	}
}

// ErrorCause returns the headline of an error, with each word that contains a digit or an @
// replaced by #. Status codes stay, because they tell causes apart. So does a lone @.
func ErrorCause(text []byte) []byte {
	line := headline(CutError(text))
	cause, before := make([]byte, 0, min(len(line), errorLineBytes)), []byte(nil)
	for len(line) > 0 && len(cause) < 2*errorLineBytes {
		n, varies := nextWord(line)
		switch {
		case n == 0:
			cause, line = append(cause, line[0]), line[1:]
			continue
		case varies && len(bytes.Trim(line[:n], "@")) > 0 && (n > 3 || !namesCode(before)):
			cause = append(cause, '#')
		default:
			cause = append(cause, line[:n]...)
		}
		before, line = line[:n], line[n:]
	}
	return ErrorLine(cause)
}

// nextWord returns the length of the word that begins line, and whether it has a digit or an @.
// Amounts, UUIDs and addresses are single words.
func nextWord(line []byte) (n int, varies bool) {
	for i, c := range line {
		switch {
		case c >= '0' && c <= '9', c == '@':
			n, varies = i+1, true
		case c|0x20 >= 'a' && c|0x20 <= 'z':
			n = i + 1
		case n == 0 || c != '-' && c != '.' && c != ',' && c != '_':
			return n, varies
		}
	}
	return n, varies
}

func namesCode(word []byte) bool {
	return slices.ContainsFunc([]string{"http", "httperror", "status", "code", "errno", "error"}, func(name string) bool {
		return len(word) == len(name) && bytes.EqualFold(word, []byte(name))
	})
}

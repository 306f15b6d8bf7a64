// Package cli has the wording and the error type that all tools share.
package cli

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// UsageError is an error that was found before anything was started. The exit code is 2.
type UsageError struct{ error }

func (e UsageError) Unwrap() error { return e.error }

// Usage marks err as a UsageError.
func Usage(err error) error { return UsageError{err} }

// Usagef formats a UsageError.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

// Quote quotes a word for the shell, if the word needs quoting.
func Quote(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+:@%,="
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// Count returns a number with the singular or the plural.
func Count(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Entries returns a number of entries, which may be delayed ones.
func Entries(n int64, delayed bool) string {
	if delayed {
		return Count(n, "delayed entry", "delayed entries")
	}
	return Count(n, "entry", "entries")
}

// Thousands formats a count like 1,250,000.
func Thousands(n int64) string {
	text := strconv.FormatInt(n, 10)
	for at := len(text) - 3; at > 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

// Printer writes the lines of a report.
type Printer struct {
	Out io.Writer
	Err error // error of the first write that failed
}

// Linef formats a line.
func (p *Printer) Linef(format string, args ...any) {
	if p.Err == nil {
		_, p.Err = fmt.Fprintf(p.Out, format+"\n", args...)
	}
}

// UTC formats the time at which something was written.
func UTC(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

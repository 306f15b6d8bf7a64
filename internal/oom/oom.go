// Package oom has the ending of the OOM replies that Redis lacks.
//
// Some clients, such as Debezium's sink, repeat a write only if its error contains Redis's whole
// sentence, and drop the write after any other error. So our own replies quote that sentence.
package oom

import (
	"strings"

	"github.com/streamd/streamd/resp"
)

// Quote ends an OOM reply to a write that has changed nothing, and can therefore be repeated.
const Quote = " [retry as for: " + resp.ErrOOM + "]"

// Unquoted returns text without Quote. People get this form, because a higher maxmemory does not
// help them.
func Unquoted(text string) string { return strings.ReplaceAll(text, string(Quote), "") }

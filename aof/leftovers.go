package aof

import "strings"

// Unfinished reports whether a file in the data directory of a server or a node is a temporary one
// beside the log, which a kill has left: of the keys on hold, or of data from a followed Redis.
func Unfinished(name string) bool { return name == HoldsName+tempSuffix || numbered(name, "received-") }

// numbered reports whether name is that of a temporary file with a number after the prefix.
func numbered(name, prefix string) bool {
	rest, begins := strings.CutPrefix(name, prefix)
	number, ends := strings.CutSuffix(rest, tempSuffix)
	return begins && ends && number != "" && strings.Trim(number, "0123456789") == ""
}

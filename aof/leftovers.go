package aof

import "strings"

// Unfinished reports whether a file in the data directory of a server or a node is a temporary file
// that a kill has left beside the log. Such a file was for the keys on hold, or for data from a
// followed Redis.
func Unfinished(name string) bool { return name == HoldsName+tempSuffix || numbered(name, "received-") }

// numbered reports whether name is that of a temporary file with a number after the prefix.
func numbered(name, prefix string) bool {
	rest, begins := strings.CutPrefix(name, prefix)
	number, ends := strings.CutSuffix(rest, tempSuffix)
	return begins && ends && number != "" && strings.Trim(number, "0123456789") == ""
}

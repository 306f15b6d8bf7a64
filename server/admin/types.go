package admin

// NewTable returns the commands on all types of values, so a program that calls it needs them all.
import _ "github.com/streamd/streamd/server/machine/types"

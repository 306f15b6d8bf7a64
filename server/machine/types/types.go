// Package types lists the types of values. Every program that creates, reads or carries out ops has
// to import it:
//
//	import _ "github.com/streamd/streamd/server/machine/types"
//
// Each type has a package of its own, which imports package machine. So package machine cannot
// import those packages. This package registers the types with package machine when a program
// starts.
package types

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/hash"
	"github.com/streamd/streamd/server/machine/list"
	"github.com/streamd/streamd/server/machine/set"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/machine/strings"
	"github.com/streamd/streamd/server/machine/zset"
)

func init() {
	machine.Register(strings.Type(), streams.Type(), list.Type(), hash.Type(), set.Type(), zset.Type())
}

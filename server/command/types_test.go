package command

import _ "github.com/streamd/streamd/server/machine/types" // needed by all tests

package executor

import (
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script"
	"github.com/streamd/streamd/server/shard"
)

const (
	errKeysBad        resp.Error = "ERR Bad number of keys provided"
	errFunctionQueued resp.Error = "ERR FUNCTION cannot change libraries in a transaction of a cluster with several shards"
)

// prepareFunction does for FCALL what prepareScript does for EVAL. Redis checks in another order
// here, and words some errors differently.
func (ex *Executor) prepareFunction(c *call) (keys int, sc *script.Script, err error) {
	if !ex.several() {
		c.shard.Show() // the library may not be durable yet
	}
	if sc, err = ex.node.Scripts.Function(ex.node.Libraries(), c.args[1], ex.nextScript().run.Log); err != nil {
		return 0, nil, err
	}
	if keys, err = countKeys(c.args, errKeysBad); err != nil {
		return 0, nil, err
	}
	if sc.Flags&script.NoWrites == 0 && c.shard.Machine.Follows() {
		return 0, nil, resp.ErrReadOnly
	}
	if err = ex.mayRun(sc, c.spec); err == errScriptOOM {
		err = resp.ErrOOM
	}
	return keys, sc, err
}

// functionWritesNothing reports whether a function exists and declares that it does not write.
func (ex *Executor) functionWritesNothing(name []byte) bool {
	l, at := ex.node.Libraries().Find(name)
	return l != nil && script.FlagsOfFunction(&l.Functions[at])&script.NoWrites != 0
}

// roomForLibraries returns an error if the log has no room for a FUNCTION op, which may be larger
// than its command.
func roomForLibraries(ex *Executor, c *call) error {
	return ex.roomInLog(c.shard, shard.CostBytes(c.op.Args))
}

// Libraries returns the cluster's libraries that a shard has committed, see shard.Shard.Libraries.
// It is safe without the lock.
func (ex *Executor) Libraries(at int) library.Set { return (*ex.settling.Load())[at].Libraries() }

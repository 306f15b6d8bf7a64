package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// The permissions of a restricted user are checked when a command arrives, and again if it is
// carried out later: by EXEC, by a script, or at the end of a wait. If Session.Rights is nil, the
// client may do everything, and none of these checks runs.

// permissions checks commands against the ACL rules of their users, and records refusals in ACL
// LOG.
type permissions struct {
	node  *session.Node
	table *command.Table
	need  acl.Need // scratch memory of one check
}

// permit returns an error if the user of a session may not run a command that has just arrived.
func (r *permissions) permit(c *call) error {
	d := c.spec.DeniedTo(c.s.Rights, c.args, &r.need)
	if d == nil {
		return nil
	}
	c.s.LastCommand = c.spec.Name
	where := session.TopLevel
	if c.s.Multi {
		where = session.InTransaction
	}
	r.node.Denied(c.s, d, where)
	return resp.Error("NOPERM " + missing(c.s, d)).Safe()
}

// missing names the permission that the user of s lacks.
func missing(s *session.Session, d *acl.Denial) string {
	switch d.Reason {
	case acl.KeyAccess:
		return "No permissions to access a key"
	case acl.Channel:
		return "No permissions to access a channel"
	}
	return "User " + s.User + " has no permissions to run the '" + d.Object + "' command"
}

// permitQueued checks a command of a transaction when EXEC carries it out.
func (r *permissions) permitQueued(c *call) error {
	d := c.spec.DeniedTo(c.s.Rights, c.args, &r.need)
	if d == nil {
		return nil
	}
	r.node.Denied(c.s, d, session.InTransaction)
	reason := "no permission to execute the command or subcommand"
	switch d.Reason {
	case acl.KeyAccess:
		reason = "no permission to touch the specified keys"
	case acl.Channel:
		reason = "no permission to access one of the channels used as arguments"
	}
	return resp.Error("NOPERM ACLs rules changed between the moment the transaction was accumulated " +
		"and the EXEC call. This command is no longer allowed for the following reason: " + reason)
}

// permit checks a command that a script calls.
func (r *runningScript) permit(spec *command.Spec, args [][]byte) error {
	s := r.c.s
	if s.Rights == nil {
		return nil
	}
	d := spec.DeniedTo(s.Rights, args, &r.ex.permissions.need)
	if d == nil {
		return nil
	}
	return r.ex.permissions.deniedInScript(s, d)
}

func (r *permissions) deniedInScript(s *session.Session, d *acl.Denial) error {
	r.node.Denied(s, d, session.InScript)
	return resp.Error("ERR ACL failure in script: " + missing(s, d)).Safe()
}

// mayCall carries out redis.acl_check_cmd. It reports whether the user is allowed to run the
// command in args, and whether that command exists.
func (r *runningScript) mayCall(args [][]byte) (may, known bool) {
	spec, _ := r.ex.table.Find(args)
	if spec == nil {
		return false, false
	}
	rights := r.c.s.Rights
	return rights == nil || spec.DeniedTo(rights, args, &r.ex.permissions.need) == nil, true
}

// permitRedrive returns an error if the user may not write to the streams to which dead letters
// would be returned. The names of these streams come from the dead letters, not from the command.
func permitRedrive(ex *Executor, c *call) error {
	if !ex.whole(c) && streams.SearchesInPieces(c.shard.Machine, &c.op) {
		return nil // refusePiece checks each piece
	}
	return ex.permissions.permitTargets(c.s, c.spec, c.shard, &c.op)
}

// permitTargets does the check for permitRedrive. It is repeated during an XREDRIVE, because the
// stream may contain other dead letters by then.
func (r *permissions) permitTargets(s *session.Session, spec *command.Spec, sh *shard.Shard, op *machine.Op) error {
	if s.Rights == nil {
		return nil
	}
	need := &r.need
	need.Command, need.Args, need.Channels = spec.ID, nil, nil
	need.Keys = append(need.Keys[:0], acl.Key{Name: op.Key, Reads: true, Writes: true})
	for _, key := range streams.RedriveTargets(sh.Machine, op) {
		need.Keys = append(need.Keys, acl.Key{Name: key, Writes: true})
	}
	return r.refusal(s, s.Rights.Denies(need))
}

// permitFormerPolicy returns an error if the user lacks permissions for the policy that a command
// replaces or deletes.
func permitFormerPolicy(ex *Executor, c *call) error {
	old, found := c.shard.Machine.Policies().Get(string(c.op.Key))
	if !found || c.s.Rights == nil {
		return nil
	}
	return ex.permissions.refusal(c.s, c.spec.PolicyDeniedTo(c.s.Rights, &old))
}

// listPolicies answers XPOLICY LIST for a restricted user.
func (r *permissions) listPolicies(sh *shard.Shard, s *session.Session, w *resp.Writer) {
	spec := r.table.Lookup([]byte("xpolicy|list"))
	streams.ShowPolicies(w, spec.PoliciesShownTo(s.Rights, sh.Machine.Policies()))
}

// refusal records that a command under way lacks a permission, and returns its error; nil if d is
// nil.
func (r *permissions) refusal(s *session.Session, d *acl.Denial) error {
	switch {
	case d == nil:
		return nil
	case s.Scripted:
		return r.deniedInScript(s, d)
	}
	where := session.TopLevel
	if s.Deny {
		where = session.InTransaction
	}
	r.node.Denied(s, d, where)
	return resp.Error("NOPERM " + missing(s, d)).Safe()
}

// readable returns a function that reports whether the reply of a command may tell the user of s
// about a stream that the command does not name.
func (r *permissions) readable(s *session.Session, name string) func(key []byte) bool {
	rights, need := s.Rights, acl.Key{Reads: true}
	command := r.table.Lookup([]byte(name)).ID
	return func(key []byte) bool {
		need.Name = key
		return rights.MayUse(command, &need)
	}
}

// inspectable returns a function that reports whether the restricted user of s may inspect a
// stream. It does not record a refusal in ACL LOG.
func (r *permissions) inspectable(s *session.Session) func(key []byte) bool {
	words := [][]byte{[]byte("XINFO"), []byte("STREAM"), nil}
	spec, err := r.table.Find(words)
	return func(key []byte) bool {
		words[2] = key
		return err == nil && spec.DeniedTo(s.Rights, words, &r.need) == nil
	}
}

const (
	errSortBy  resp.Error = "ERR BY option of SORT denied due to insufficient ACL permissions."
	errSortGet resp.Error = "ERR GET option of SORT denied due to insufficient ACL permissions."
)

// permitSort returns an error if the user may not use SORT to look up other keys. The names of
// these keys depend on the data, so the user needs permission to read all keys. It also marks a
// SORT that a script calls.
func permitSort(ex *Executor, c *call) error {
	s, spec, op := c.s, c.spec, &c.op
	if s.Scripted {
		op.Flags |= machine.SortScript
	}
	if s.Rights == nil || len(op.SortBy()) == 0 && len(op.Args) == 0 {
		return nil
	}
	need := &ex.permissions.need
	need.Command, need.Args, need.Channels = spec.ID, nil, nil
	need.Keys = append(need.Keys[:0], acl.Key{Name: op.Key, Reads: true})
	if op.Flags&machine.SortStore != 0 {
		need.Keys = append(need.Keys, acl.Key{Name: op.Destination(), Writes: true})
	}
	switch {
	case s.Rights.ReadsAll(need):
		return nil
	case len(op.SortBy()) > 0:
		return errSortBy
	}
	return errSortGet
}

// refusedNow answers a parked command with an error if its user may no longer run it, and reports
// whether it did.
func (ex *Executor) refusedNow(w *waiter) bool {
	s := w.s
	if s.Rights == nil {
		return false
	}
	d := w.spec.StillDeniedTo(s.Rights, w.op, &ex.permissions.need)
	if d == nil {
		return false
	}
	ex.node.Denied(s, d, session.TopLevel)
	before := s.W.Len()
	s.W.Error(resp.Error("NOPERM " + missing(s, d)).Safe())
	ex.node.Stats.Error(s.W.LastError.Code())
	ex.node.Stats.Rejected(w.spec.ID)
	ex.letGo(w, before)
	return true
}

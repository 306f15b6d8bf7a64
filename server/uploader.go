package server

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"sync/atomic"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/backup/uploader"
	"github.com/streamd/streamd/server/session"
)

// continuousBackup is the continuous backup of a server. It implements uploader.Host.
type continuousBackup struct {
	server  *Server
	options uploader.Options // Target is nil without backup-target
	running atomic.Pointer[uploader.Uploader]

	ownUsers func() []string // the node's users, which apply unless the cluster has users

	node *cluster.Node // nil on a single server
	tail *aof.Tail     // nil in a cluster
}

// prepare checks the settings. It does not ask the target, which may be unreachable.
func (c *continuousBackup) prepare(s *Server, o Options) (err error) {
	b := s.settings.Backup()
	c.server, c.options = s, uploader.Options{
		Host: c, FS: cmp.Or(o.FS, aof.OS()), Dir: s.settings.Dir(),
		Interval: b.Interval, Keep: b.Keep, Clock: o.Clock, Logger: s.logger,
	}
	c.options.Origin = &uploader.OriginFile{FS: c.options.FS, Dir: c.options.Dir}
	if err := objects.CheckEndpoint(b.Endpoint); err != nil {
		return fmt.Errorf("backup-endpoint: %w", err)
	}
	if c.options.Recipients, err = backup.ParseRecipients(b.Recipients); err != nil {
		return fmt.Errorf("backup-recipient: %w", err)
	}
	if b.Users {
		c.options.Config = c.config
	}
	if b.Target == "" {
		return nil
	}
	if err = objects.CheckTarget(b.Target); err == nil && !objects.IsURL(b.Target) {
		b.Target, err = filepath.Abs(b.Target)
	}
	if err == nil {
		c.options.Target, err = objects.Open(b.Target, objects.Options{
			Endpoint: b.Endpoint, Region: b.Region, CredentialsFile: b.CredentialsFile, MachineRole: b.MachineRole,
			SSE: b.SSE, HostStyle: b.HostStyle,
		})
	}
	if err != nil {
		return fmt.Errorf("backup-target: %w", err)
	}
	return nil
}

// start begins the backup when the log is open. node is nil on a single server.
func (c *continuousBackup) start(node *cluster.Node) {
	s, o := c.server, c.options
	if o.Target == nil {
		if err := uploader.Off(o.FS, o.Dir, s.settings.AppendOnly()); err != nil {
			s.logger.Error("cannot record that the server runs without a log; "+
				"a later continuous backup of this directory needs a new backup-target", "err", err)
		}
		return
	}
	c.node = node
	o.Bundles = s.bundles
	if node == nil {
		c.tail = aof.NewTail(s.log)
	}
	s.executor.Look(func(n *session.Node) { c.ownUsers = n.UserLines })
	u := uploader.Open(o)
	c.running.Store(u)
	s.executor.ServeUploader(u)
	u.Start()
}

// config is uploader.Options.Config.
func (c *continuousBackup) config() backup.Config {
	config := backup.Config{Settings: c.server.settings.BackedUp()}
	if c.node != nil {
		config.Users = c.node.View().Users.Lines
	}
	if len(config.Users) == 0 {
		config.Users = c.ownUsers()
	}
	return config
}

// spool is executor.Options.BeforeDrop.
func (c *continuousBackup) spool(at int, locked bool) {
	if u := c.running.Load(); u != nil {
		u.Spool(at, locked)
	}
}

// flush is called before a node retires.
func (c *continuousBackup) flush() {
	if u := c.running.Load(); u != nil {
		u.Flush()
	}
}

// close is called when the loops have stopped.
func (c *continuousBackup) close() {
	if u := c.running.Load(); u != nil {
		u.Close()
	}
}

// Cluster implements uploader.Host.
func (c *continuousBackup) Cluster() string {
	if c.node == nil {
		return ""
	}
	return c.node.ClusterID()
}

// Alone implements uploader.Host.
func (c *continuousBackup) Alone() bool { return c.node == nil || len(c.node.View().Nodes) < 2 }

// Level implements uploader.Host.
func (c *continuousBackup) Level() int { return c.node.View().Level }

// Logs implements uploader.Host.
func (c *continuousBackup) Logs() (logs []uploader.Log) {
	if c.node == nil {
		return []uploader.Log{localLog{c.server, c.tail}}
	}
	for id := uint16(1); c.node.Group(id) != nil; id++ {
		logs = append(logs, groupLog{c.server, c.node, c.node.Group(id), id})
	}
	return logs
}

// FreeBytes implements uploader.Host.
func (c *continuousBackup) FreeBytes() int64 {
	free, _, ok := aof.DiskSpace(c.options.Dir)
	if teller, tells := c.options.FS.(freeSpaceFS); tells {
		free, ok = teller.FreeSpace()
	}
	if !ok {
		return math.MaxInt64
	}
	return max(free-c.server.executor.DiskReserve(), 0)
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// connection holds the flags of the commands that work with the data of a server or a cluster.
type connection struct {
	login
	addr     string
	db       int
	patience time.Duration
	note     func(text string) // nil: remark
}

func (c *connection) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVarP(&c.addr, "addr", "u", "", "the server or any node: `HOST:PORT`, a socket, or "+
		"redis[s]://USER:PASSWORD@HOST:PORT/DB (default: 127.0.0.1:6379, or as STREAMD_… say)")
	flags.IntVar(&c.db, "db", 0, "the database with this `NUMBER`")
	flags.DurationVar(&c.patience, "timeout", time.Minute, "give up if the server stays away for this time; 0: never")
	c.login.define(cmd)
}

// open connects. Flags win over the parts of a URL. The caller closes the client.
func (c *connection) open(ctx context.Context, cmd *cobra.Command) (*connect.Client, error) {
	var at connect.Address
	var err error
	if cmd.Flags().Changed("addr") || c.addr != "" { // an empty variable must not mean the default
		if at, err = connect.ParseAddress(c.addr); err != nil {
			return nil, usageError{err}
		}
	}
	if cmd.Flags().Changed("db") || c.db != 0 {
		at.DB = c.db
	}
	c.user, c.password, c.tls = cmp.Or(c.user, at.User), cmp.Or(c.password, at.Password), c.tls || at.TLS
	secure, err := c.config()
	if err != nil {
		return nil, err
	}
	a := &asker{network: at.Network, addr: at.Addr, user: c.user, password: c.password, secure: secure}
	if c.addr == "" {
		if err := a.own(nil); err != nil {
			return nil, err
		}
	}
	if c.note == nil {
		c.note = func(text string) { remark(cmd, text) }
	}
	return connect.Open(ctx, connect.Options{Addr: a.addr, DB: at.DB, Dial: a.dialLasting, Patience: c.patience, Note: c.note})
}

// dialLasting returns a connection that has answered once, and that outlives ctx.
func (a *asker) dialLasting(ctx context.Context, addr string) (net.Conn, error) {
	other := a.another(addr)
	other.ctx = ctx
	err := other.connect()
	if err == nil && a.password == "" {
		_, err = other.do("PING")
		if code := connect.Code(err); code != "" && code != "DENIED" && code != "ERR" {
			err = nil // the server is loading, or the user may not run PING
		}
	}
	if err == nil && other.forget() {
		return other.conn, nil
	}
	other.close()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil, fmt.Errorf("%s does not answer", addr)
	}
	return nil, cmp.Or(context.Cause(ctx), probed(err))
}

// remark writes a line to standard error.
func remark(cmd *cobra.Command, text string) {
	_, _ = fmt.Fprintln(printable{cmd.ErrOrStderr()}, "streamd:", text) // there is nobody else to tell
}

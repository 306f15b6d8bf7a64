package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// login holds the flags for TLS and authentication.
type login struct{ connect.Login }

func (l *login) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&l.User, l.FlagPrefix+"user", "", "user to log in as (default: default)")
	flags.StringVar(&l.Password, l.FlagPrefix+"password", "", "password of the user (default $"+l.Variable()+")")
	flags.BoolVar(&l.TLS, l.FlagPrefix+"tls", false, "connect with TLS")
	flags.StringVar(&l.CACert, l.FlagPrefix+"cacert", "",
		"CA certificates to verify the server with, a PEM `FILE` (default: those of the system)")
	flags.StringVar(&l.Cert, l.FlagPrefix+"cert", "", "client certificate, a PEM `FILE`")
	flags.StringVar(&l.Key, l.FlagPrefix+"key", "", "key of the client certificate, a PEM `FILE`")
	flags.StringVar(&l.SNI, l.FlagPrefix+"sni", "", "`NAME` that the server's certificate must have (default: the host of the address)")
	flags.BoolVar(&l.Insecure, l.FlagPrefix+"insecure", false,
		"do not verify the certificate of the server, so an attacker can read and change everything")
}

// connection holds the flags of the commands that talk to a server or a cluster.
type connection struct {
	login
	addr         string
	db           int
	retryTimeout time.Duration
	note         func(text string) // prints a note for the user; nil: use remark
}

const addrUsage = "the server or any node: `HOST:PORT`, a socket, " +
	"or redis[s]://USER:PASSWORD@HOST:PORT/DB (default: from STREAMD_PORT or STREAMD_URL, else 127.0.0.1:6379)"

// define adds the flags of a command that works in one database and retries.
func (c *connection) define(cmd *cobra.Command) {
	cmd.Flags().IntVar(&c.db, "db", 0, "the database with this `NUMBER`")
	c.defineServer(cmd, time.Minute, "give up if the server is unreachable for this time; 0: never")
}

func (c *connection) defineServer(cmd *cobra.Command, timeout time.Duration, timeoutUsage string) {
	cmd.Flags().StringVarP(&c.addr, "addr", "u", "", addrUsage)
	cmd.Flags().Var(newDurationFlag(&c.retryTimeout, timeout), "timeout", timeoutUsage)
	c.login.define(cmd)
}

var errEmptyAddress = cli.Usagef(`"" is not an address: give HOST:PORT or a redis:// URL`)

// endpoint returns the server that the flags name. It refuses an empty --addr, because an unset
// variable must not mean the default.
func (c *connection) endpoint(cmd *cobra.Command) (connect.Endpoint, error) {
	if cmd.Flags().Changed("addr") && c.addr == "" {
		return connect.Endpoint{}, errEmptyAddress
	}
	return c.Endpoint(c.addr, "")
}

// open connects. The caller closes the client.
func (c *connection) open(ctx context.Context, cmd *cobra.Command) (*connect.Client, error) {
	at, err := c.endpoint(cmd)
	if err != nil {
		return nil, err
	}
	if c.db != 0 || cmd.Flags().Changed("db") {
		at.DB = c.db
	}
	if c.note == nil {
		c.note = func(text string) { remark(cmd, text) }
	}
	return connect.Open(ctx, connect.Options{Endpoint: at, RetryTimeout: c.retryTimeout, Note: c.note})
}

const deadlineUsage = "give up after this time; 0: never"

// once runs a command that does not retry, and that --timeout bounds as a whole.
func (c *connection) once(ctx context.Context, at connect.Endpoint, run func(*connect.Conn) error) error {
	ctx, done := context.WithTimeout(ctx, cmp.Or(c.retryTimeout, math.MaxInt64))
	defer done()
	conn := at.Conn(ctx, at.Addr)
	defer conn.Close()
	return run(conn)
}

// probing adds the flags and the run function to a command that queries one server: the one at
// --addr, or the one that a configuration file describes.
func probing(cmd *cobra.Command, timeout time.Duration, run func(*connect.Conn) error) *cobra.Command {
	var c connection
	c.Probe = cmd.Name() == "ping" || cmd.Name() == "status"
	c.defineServer(cmd, timeout, deadlineUsage)
	cmd.Args = usage(cobra.MaximumNArgs(1))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		file := strings.Join(args, "")
		if c.addr != "" && file != "" || strings.Contains(file, "://") {
			return cli.Usagef("give --addr or a configuration file, not both; a URL belongs after --addr")
		}
		at, err := c.Endpoint(c.addr, file)
		if err != nil {
			return err
		}
		err = c.once(cmd.Context(), at, run)
		configured := file != "" || at.Password == os.Getenv("STREAMD_REQUIREPASS")
		if connect.HasCode(err, "WRONGPASS") && configured && at.User == "" {
			return advisedError{err, "Saved users override requirepass. If you have changed it, put the earlier " +
				"password into REDISCLI_AUTH: then `streamd status` says what to do."}
		}
		return err
	}
	return cmd
}

// remark writes a line to standard error.
func remark(cmd *cobra.Command, text string) {
	_, _ = fmt.Fprintln(printable{cmd.ErrOrStderr()}, "streamd:", text) // there is nowhere else to report it
}

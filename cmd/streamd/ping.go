package main

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// unreadyError says that a server answers but is not ready to be used.
type unreadyError struct{ error }

func (e unreadyError) Unwrap() error { return e.error }

func pingCommand() *cobra.Command {
	var alive bool
	cmd := &cobra.Command{
		Use:   "ping [FILE.conf]",
		Short: "Check whether a server is ready; usable as a health probe",
		Long: `ping checks whether a server is ready: its data is loaded, it accepts writes, and in a cluster it
has caught up and reaches a majority. Without --addr, it asks the server that FILE.conf and the
environment describe. So inside the server's container "streamd ping" is enough.

Exit codes: 0 ready; 1 no answer, no permission to ask, or not a streamd; 2 the command line is
wrong; 4 the server answers but is not ready.`,
		Example: `  streamd ping
  streamd ping /etc/streamd/streamd.conf
  streamd ping --addr 10.0.0.2:6379 --password secret`,
	}
	cmd.Flags().BoolVar(&alive, "alive", false, "liveness probe: succeed on any answer, even if the server is loading or needs a password")
	return probing(cmd, 5*time.Second, func(c *connect.Conn) error {
		_, err := c.Do("PING")
		switch {
		case alive && (err == nil || connect.Code(err) != ""):
			err = c.NotStreamd()
		case err == nil, connect.HasCode(err, "LOADING", "MISCONF"): // INFO has the reason
			if errors.Is(err, resp.ErrLoading) { // that may be over
				err = nil
			}
			info, failed := c.Info("server", "health")
			err = cmp.Or(failed, connect.NotStreamd(c.Addr, info), readiness(info), err)
		}
		if err == nil {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "PONG")
		}
		return err
	})
}

// readiness interprets the readiness fields of INFO. Release 0.1.0 lacks these fields, so any
// answer from that release counts as ready.
func readiness(info map[string]string) error {
	if info["ready"] != "0" {
		return nil
	}
	return unreadyError{errors.New("not ready: " + info["not_ready_because"])}
}

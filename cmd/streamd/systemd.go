package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/settings"
)

// A connection to the reload socket asks for a reload. The server answers with reloadDone or the
// text of an error, and closes it. SIGHUP could not tell `systemctl reload` of an error.
const (
	reloadDone    = "OK"
	reloadTimeout = time.Minute
)

// notifySocket returns the socket at which systemd listens to this server, or "".
func notifySocket(st *settings.Settings) string {
	if !st.Notifies() {
		return ""
	}
	return os.Getenv("NOTIFY_SOCKET")
}

// unitDirectory returns the first folder in a variable that systemd sets for a unit, or "".
func unitDirectory(variable string) string {
	first, _, _ := strings.Cut(os.Getenv(variable), ":")
	return first
}

// reloadSocket returns the path for a server's process, or "" outside a unit with RuntimeDirectory.
// Copies of our unit may share that folder.
func reloadSocket(pid string) string {
	dir := unitDirectory("RUNTIME_DIRECTORY")
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "reload-"+pid+".sock")
}

// acceptReloads serves the reload socket if systemd runs the server.
func acceptReloads(st *settings.Settings, logger *slog.Logger, reload func() error) (end func()) {
	path := reloadSocket(strconv.Itoa(os.Getpid()))
	if path == "" || notifySocket(st) == "" {
		return func() {}
	}
	listener, err := net.Listen("unix", path)
	if err != nil {
		logger.Warn("`systemctl reload` cannot reach this server: send SIGHUP instead", "err", err)
		return func() {}
	}
	_ = os.Chmod(path, 0o600) // the usual umask already keeps other users out
	go func() {
		for {
			conn, err := listener.Accept()
			switch {
			case err == nil:
				answerReload(conn, reload())
			case errors.Is(err, net.ErrClosed):
				return
			default:
				time.Sleep(time.Second) // the process has too many open files
			}
		}
	}()
	return func() { _ = listener.Close() }
}

func answerReload(conn net.Conn, result error) {
	answer := reloadDone
	if result != nil {
		answer = result.Error()
	}
	_ = conn.SetDeadline(time.Now().Add(reloadTimeout))
	_, _ = io.WriteString(conn, answer) // the other side reports a missing answer
	_ = conn.Close()
}

func reloadCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "reload PID",
		Short:  "Make a server read its configuration again, as the ExecReload of its systemd unit",
		Hidden: true,
		Args:   usage(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || reloadSocket(args[0]) == "" {
				return cli.Usagef("only systemd runs this command: use `systemctl reload streamd`, or send SIGHUP")
			}
			return askReload(reloadSocket(args[0]))
		},
	}
}

func askReload(path string) error {
	conn, err := net.Dial("unix", path)
	if err != nil {
		return advisedError{err, "Send SIGHUP to the server instead, and read its log."}
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(reloadTimeout)) // if this fails, so does the read
	answer, err := io.ReadAll(conn)
	switch {
	case err != nil || len(answer) == 0:
		return errors.New("the server has not answered: its log says whether it has read the configuration")
	case string(answer) != reloadDone:
		return fmt.Errorf("the server keeps its old settings: %s", answer)
	}
	return nil
}

// reportTakenPort tells systemd if err is about a port in use. Our unit then stops retrying.
func reportTakenPort(st *settings.Settings, err error) {
	if socket := notifySocket(st); socket != "" && errors.Is(err, syscall.EADDRINUSE) {
		_ = notify(socket, fmt.Sprintf("ERRNO=%d", syscall.EADDRINUSE)) // the caller reports err itself
	}
}

// explainSandbox adds advice to err if the unit keeps the server from writing its dir.
func explainSandbox(err error, st *settings.Settings) error {
	state := unitDirectory("STATE_DIRECTORY")
	at, isPath := errors.AsType[*fs.PathError](err)
	denied := errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
	inDir := isPath && strings.HasPrefix(at.Path, st.Dir())
	if state == "" || !denied || !inDir || strings.HasPrefix(st.Dir()+"/", state+"/") {
		return err
	}
	return advisedError{err, fmt.Sprintf("The service may not write to %[1]s. Set `dir %[2]s`, and copy any data "+
		"there. Or give %[1]s to the service's user, and add ReadWritePaths=%[1]s with `systemctl edit`.",
		st.Dir(), state)}
}

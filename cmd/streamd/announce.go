package main

import (
	"log/slog"
	"net"
	"os"
	"strconv"

	"github.com/streamd/streamd/server/settings"
)

// announce signals that clients can connect. It notifies systemd if systemd asks for that, and
// writes the process id to the pidfile. The returned function removes the pidfile. The server keeps
// running even if these steps fail.
func announce(st *settings.Settings, logger *slog.Logger) (end func()) {
	if socket := notifySocket(st); socket != "" {
		if err := notify(socket, "READY=1"); err != nil {
			logger.Warn("cannot notify systemd that the server is ready", "err", err)
		}
	}
	path := st.PidFile()
	if path == "" {
		return func() {}
	}
	if err := os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		logger.Info("the pidfile could not be written", "err", err)
		return func() {}
	}
	return func() { _ = os.Remove(path) } // a leftover pidfile does no harm
}

// notify sends a line as sd_notify(3) does. As in package net, a name that begins with @ is an
// abstract socket.
func notify(socket, line string) error {
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_, err = conn.Write([]byte(line))
	return err
}

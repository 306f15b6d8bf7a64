package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/sysmon"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
)

func serve(cmd *cobra.Command, args []string) error {
	st, warnings, err := load(cmd, args)
	if err != nil {
		return cli.Usage(err)
	}
	logger, reopenLog, closeLog, err := openLogger(st, cmd.ErrOrStderr())
	if err != nil {
		return cli.Usage(err)
	}
	defer closeLog()
	again := &reloader{last: configuredBy(st), warned: warnings, logger: logger, reopenLog: reopenLog}
	again.read = func() (*settings.Settings, []string, error) {
		if err := checkReadable(args); err != nil {
			return nil, nil, err
		}
		return load(cmd, args)
	}
	defer surviveHangup(func() { _ = again.reload() })() // reload logs its error
	path, _ := cmd.Flags().GetString("cpuprofile")
	stopProfile, err := profile(path)
	if err != nil {
		return err
	}
	defer stopProfile()
	for _, w := range warnings {
		logger.Warn(w)
	}
	applyDisableTHP(st, logger)
	limit, endLimit := fitMemory(logger)
	defer endLimit()
	defer tuneCollector()()
	options := server.Options{MemoryLimit: limit, ConsolePort: consolePort, NodeSynced: sysmon.New().Synced}
	if !slices.Contains(args, "-") {
		options.ReadSettings = func() (*settings.Settings, error) {
			next, _, err := load(cmd, args)
			return next, err
		}
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	opening, stop := context.WithCancel(context.Background())
	defer stop()
	opened := make(chan *server.Server, 1)
	go stopOn(signals, stop, opened, st, logger)
	srv, err := server.OpenContext(opening, st, logger, options)
	if err == nil {
		banner(cmd.OutOrStdout(), st, srv.Addrs(), srv.ConsoleAddr())
		again.server.Store(srv)
		defer acceptReloads(st, logger, again.reload)()
		defer announce(st, logger)()
		opened <- srv
		err = srv.Serve()
	}
	signal.Stop(signals)
	close(signals)
	if err == nil || errors.Is(err, server.ErrStopped) {
		logger.Info("stopped")
		return nil
	}
	if errors.As(err, new(*cluster.RemovedError)) {
		err = errors.Join(err, store.MarkRemoved(st.Dir()))
	}
	reportTakenPort(st, err)
	return explainSandbox(explainOwner(err, st.Dir()), st)
}

// surviveHangup keeps the server running when its terminal is closed, or when the program that
// reads its output ends. On SIGHUP it calls hangUp. Log rotation sends that signal, and so do
// operators who have changed the configuration. end restores the normal behaviour.
func surviveHangup(hangUp func()) (end func()) {
	signal.Ignore(syscall.SIGPIPE) // writes return an error instead
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			hangUp()
		}
	}()
	return func() {
		signal.Stop(hangups)
		close(hangups)
		signal.Reset(syscall.SIGPIPE)
	}
}

// stopOn stops the server cleanly at the first signal. A second signal stops it without a final
// snapshot. If the server has no log, skipping the snapshot loses data, so the second signal must
// then be SIGINT, as in Redis: some tools send SIGTERM twice. While the server is still opening,
// there is nothing to save, and stopOn calls stop.
func stopOn(signals <-chan os.Signal, stop func(), opened <-chan *server.Server, st *settings.Settings, logger *slog.Logger) {
	var srv *server.Server
	first := true
	for sig := range signals {
		logger.Info("stopping", "signal", sig.String())
		if srv == nil {
			select {
			case srv = <-opened:
			default:
				stop()
				continue
			}
		}
		interrupt, logged := sig == syscall.SIGINT, st.AppendOnly() || st.ClusterEnabled()
		if !first && (interrupt || logged) {
			srv.Stop()
			continue
		}
		first = false
		err := srv.Shutdown(st.SaveAtSignal(interrupt))
		switch {
		case err != nil && logged:
			logger.Error("cannot write the snapshot at shutdown; the log still has all writes", "err", err)
			srv.Stop()
		case err != nil:
			logger.Error("cannot write the snapshot at shutdown, and there is no log, "+
				"so the server keeps running to avoid data loss. SHUTDOWN NOSAVE or SIGINT stops it anyway", "err", err)
		}
	}
}

package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

const helpAllFlag = "help-all"

// mainFlags are the flags that --help shows, with descriptions short enough for one screen.
// --help-all shows all flags.
func mainFlags() [][2]string {
	return [][2]string{
		{"port", "TCP port (6379)"},
		{"bind", "addresses to listen on (127.0.0.1)"},
		{"requirepass", "password of clients; other machines need one"},
		{"dir", "where the data is (./data)"},
		{"appendfsync", "when writes are synced: everysec, always, no"},
		{"maxmemory", "memory limit for data, such as 4gb"},
		{"http-port", "port for the console, /metrics and /readyz"},
		{"cluster", "be a node of a cluster, with --bootstrap or --join"},
	}
}

// tasks groups the commands for --help.
var tasks = []struct{ title, commands string }{
	{"Messages and queues", "add tail export work queues redrive apply definitions"},
	{"Operate", "status ping cluster reschedule bench completion"},
	{"Back up, migrate and repair", "backup restore import check inspect"},
}

// addHelp gives the main command a help text of one screen.
func addHelp(root *cobra.Command) {
	root.Flags().Bool(helpAllFlag, false, "list all settings")
	full := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd != root {
			full(cmd, args)
			return
		}
		// If this fails, there is nowhere to report it.
		_, _ = fmt.Fprint(cmd.OutOrStdout(), shortHelp(root))
	})
	serve := root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if all, _ := cmd.Flags().GetBool(helpAllFlag); all {
			full(cmd, args)
			return nil
		}
		return serve(cmd, args)
	}
}

func shortHelp(root *cobra.Command) string {
	var b strings.Builder
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(&b, format+"\n", args...) }
	line("streamd serves Redis Streams from a durable log.\n")
	line("  streamd                    serve 127.0.0.1:6379, data in ./data")
	line("  streamd FILE.conf          serve with a configuration file, or a redis.conf")
	for _, task := range tasks {
		line("\n%s:", task.title)
		for name := range strings.FieldsSeq(task.commands) {
			if cmd, _, _ := root.Find([]string{name}); cmd != root {
				line("  streamd %-18s %s", name, strings.ToLower(cmd.Short[:1])+cmd.Short[1:])
			}
		}
	}
	line("\nSettings are flags, lines of FILE.conf, and variables such as STREAMD_PORT:\n")
	for _, f := range mainFlags() {
		line("  --%-16s %s", f[0], f[1])
	}
	line("  --%-16s all others", helpAllFlag)
	return b.String()
}

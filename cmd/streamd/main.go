package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/settings"
)

func main() {
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// run carries out the command line and returns the exit code.
func run(args []string, stdout, stderr io.Writer) int {
	root := rootCommand()
	root.SetOut(printable{stdout})
	root.SetErr(stderr)
	joined, err := arguments(root, args)
	if err = cmp.Or(err, refuseHostFlag(root, args)); err == nil {
		root.SetArgs(joined)
		err = root.Execute()
	}
	if err == nil {
		return 0
	}
	text := strings.TrimSuffix(oom.Unquoted(err.Error())+"\n"+advice(err), "\n")
	text = connect.HidePasswords(text, inputsOf(args))
	_, _ = fmt.Fprintln(printable{stderr}, "streamd:", text) // there is nobody else to tell
	return exitCode(err)
}

// inputsOf returns the arguments and the variables of streamd, which a message may quote.
func inputsOf(args []string) []string {
	inputs := slices.Clone(args)
	for _, variable := range os.Environ() {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, settings.EnvPrefix) {
			inputs = append(inputs, value)
		}
	}
	return inputs
}

func rootCommand() *cobra.Command {
	commit, dirty := command.Revision()
	if dirty {
		commit += "+"
	}
	root := &cobra.Command{
		Use:   "streamd [FILE.conf]",
		Short: "A stream server that speaks the Redis protocol",
		Long: `streamd serves Redis Streams on a log that survives.

Every directive of FILE.conf is also a flag, --port 6380, and an environment variable, STREAMD_PORT=6380. Flags win over the
environment, the environment wins over the file. docs/reference/settings.md lists them all. Command lines and files for Redis are
understood: streamd redis-server /etc/redis/redis.conf --save 60 1`,
		Version:       command.Version,
		Args:          usage(oneFile),
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE:          serve,
	}
	root.SetVersionTemplate(fmt.Sprintf("streamd %s (%s%s, %s/%s, feature level %d)\n",
		command.Version, ifCommit("commit %s, ", commit), runtime.Version(), runtime.GOOS, runtime.GOARCH, cluster.FeatureLevel))
	root.SetFlagErrorFunc(wrongFlag)
	flags := root.Flags()
	flags.SortFlags = false
	addShortFlags(root)
	addDirectives(root)
	flags.String("cpuprofile", "", "write a CPU profile to this file until the server stops (go tool pprof reads it)")
	addHelp(root)
	addCompletions(root)
	root.AddCommand(reloadCommand())
	root.AddCommand(applyCommand(), definitionsCommand())
	root.AddCommand(addCommand(), exportCommand(), tailCommand(), workCommand(), redriveCommand())
	root.AddCommand(backupCommand(), benchCommand(), checkCommand(), clusterCommand(), importCommand(),
		inspectCommand(), pingCommand(), queuesCommand(), rescheduleCommand(), restoreCommand(), statusCommand())
	return root
}

// ifCommit formats a commit. It returns "" for the zeros of a build that knows none.
func ifCommit(format, commit string) string {
	if strings.Trim(commit, "0+") == "" {
		return ""
	}
	return fmt.Sprintf(format, commit)
}

// oneFile allows one configuration file, and standard input besides.
func oneFile(cmd *cobra.Command, args []string) error {
	files := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "-" })
	err := cobra.MaximumNArgs(1)(cmd, files)
	if err != nil {
		return cmp.Or(checkWord(cmd, files[0]), err)
	}
	return nil
}

// load reads the configuration that the command line asks for.
func load(cmd *cobra.Command, args []string) (*settings.Settings, []string, error) {
	short, err := shortPairs(cmd)
	if err != nil {
		return nil, nil, err
	}
	all := givenOn(cmd)
	from := settings.Sources{Defaults: all.defaults, Environ: os.Environ(), Flags: slices.Concat(all.pairs, short)}
	for _, arg := range args {
		if arg == "-" {
			from.Stdin = cmd.InOrStdin()
			continue
		}
		if err := checkWord(cmd, arg); err != nil {
			return nil, nil, err
		}
		from.File = arg
	}
	return settings.Read(from)
}

// checkWord explains a word that is neither a command nor a file.
func checkWord(cmd *cobra.Command, word string) error {
	if _, err := os.Stat(word); !errors.Is(err, fs.ErrNotExist) || strings.ContainsAny(word, "./") {
		return nil // reading it tells more
	}
	hint := "`streamd [FILE.conf]` starts a server, `streamd --help` lists the commands"
	if meant := meantBy(cmd, word); meant != "" {
		hint = "did you mean `" + meant + "`?"
	}
	return fmt.Errorf("%q is neither a command nor a configuration file: %s", word, hint)
}

// meantBy returns the command line that a wrong word most likely stands for, or "".
func meantBy(root *cobra.Command, word string) string {
	known := map[string]string{}
	for _, c := range root.Commands() {
		for _, sub := range c.Commands() {
			if c.Name() == "cluster" {
				known[sub.Name()] = sub.CommandPath()
			}
		}
	}
	for _, c := range root.Commands() {
		known[c.Name()] = c.CommandPath()
	}
	if root.Flags().Lookup(word) != nil {
		known[word] = root.Name() + " --" + word
	}
	return known[settings.Nearest(word, slices.Sorted(maps.Keys(known)))]
}

package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/settings"
)

// usage turns errors about arguments into usage errors that say what is missing or not expected.
func usage(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return cli.Usage(explain(cmd, args, err))
		}
		return nil
	}
}

// explain replaces cobra's error with one that says which argument is missing or extra, compared
// with the command's usage line.
func explain(cmd *cobra.Command, args []string, err error) error {
	if text := err.Error(); !strings.Contains(text, "arg(s)") && !strings.HasPrefix(text, "unknown command") {
		return err
	}
	words := strings.Fields(cmd.Use)[1:]
	whole := strings.TrimSuffix(cmd.CommandPath()+" "+strings.Join(words, " "), " ")
	many := strings.Contains(cmd.Use, "...")
	switch {
	case len(args) < len(words) && !strings.HasPrefix(words[len(args)], "["):
		return fmt.Errorf("%s is missing: `%s`", strings.TrimSuffix(words[len(args)], "..."), whole)
	case len(args) > len(words) && !many:
		return fmt.Errorf("unexpected argument %q: the usage is `%s`", args[len(words)], whole)
	}
	return err
}

// redisCLIFlags maps the flags of redis-cli and similar tools to ours.
var redisCLIFlags = map[string]string{
	"host": "--addr HOST", "p": "--addr HOST:PORT", "port": "--addr HOST:PORT", "s": "--addr SOCKET", "a": "--password",
}

// refuseHostFlag catches the -h HOST of redis-cli, which would print the help and exit with 0.
func refuseHostFlag(root *cobra.Command, args []string) error {
	at := slices.Index(args, "-h")
	if at < 1 || at == len(args)-1 || strings.HasPrefix(args[at+1], "-") || slices.Contains(args[:at], "--") {
		return nil
	}
	cmd, _, _ := root.Find(args[:at])
	before := cmd.Flag(strings.TrimPrefix(args[at-1], "--"))
	isValue := strings.HasPrefix(args[at-1], "--") && before != nil && before.NoOptDefVal == ""
	if sub, _, _ := cmd.Find(args[at+1 : at+2]); cmd.Flag("addr") == nil || isValue || sub != cmd {
		return nil
	}
	return cli.Usagef("-h shows the help: did you mean --addr %s?", args[at+1])
}

// wrongFlag turns an error about flags into a usage error, which suggests the flag that was
// probably meant.
func wrongFlag(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		word := unknown.GetSpecifiedName()
		names := regexp.MustCompile(`--[a-z0-9-]+`).FindAllString(cmd.Flags().FlagUsages(), -1)
		near := redisCLIFlags[word]
		if cmd.Flag("addr") == nil || near == "" {
			near = settings.Nearest("--"+word, names)
		}
		if near != "" {
			err = fmt.Errorf("%w: did you mean %s?", err, near)
		}
	}
	return cli.Usage(err)
}

// noSuch returns the error for an unknown subcommand.
func noSuch(cmd *cobra.Command, what, word string) error {
	var names []string
	for _, c := range cmd.Commands() {
		names = append(names, c.Name())
	}
	hint := fmt.Sprintf("`%s` lists the choices", cmd.CommandPath())
	if near := settings.Nearest(word, names); near != "" {
		hint = fmt.Sprintf("did you mean `%s %s`?", cmd.CommandPath(), near)
	}
	return fmt.Errorf("there is no %s %q; %s", what, word, hint)
}

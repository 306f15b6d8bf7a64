package main

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
)

// offerCommands returns the command that was typed once for each offer, changed to ask for it.
func (r *restoreRun) offerCommands(cmd *cobra.Command, args []string, offers []restore.Offer) string {
	var text strings.Builder
	for _, o := range offers {
		choice := cmp.Or(o.Choice, &r.choice)
		if choice.Deleted && (o.Number != 0 || o.EachShard) || len(args) == 1 && o.AllowDamage {
			continue
		}
		words := append(append([]string{"streamd", "restore"}, args...), keptFlags(cmd)...)
		for _, pattern := range choice.Patterns {
			words = append(words, "--match", pattern)
		}
		if choice.Deleted {
			words = append(words, "--deleted")
		}
		if o.Number != 0 {
			words[2] = manifestPath(args[0], o.Number)
		}
		if o.AllowDamage {
			words = append(words, "--allow-damage")
		}
		if o.History != "" {
			words = append(words, "--history", o.History)
		}
		if o.EachShard {
			words = append(words, "--each-shard")
		}
		if o.UntilMS != 0 {
			words = append(words, "--until", restore.ShowMoment(o.UntilMS))
		}
		for at, word := range words {
			words[at] = cli.Quote(word)
		}
		fmt.Fprintf(&text, "\n  # %s\n  %s", o.About, strings.Join(words, " "))
	}
	if text.Len() == 0 {
		return "\n`streamd backup list` shows what the target has"
	}
	return "\nYou can choose:" + text.String()
}

// manifestPath returns the name of a single backup. The query of a bucket stays at the end.
func manifestPath(target string, number int) string {
	query := ""
	if at := strings.Index(target, "?at="); at >= 0 {
		target, query = target[:at], target[at:]
	}
	return fmt.Sprintf("%s/manifests/%08d.json%s", strings.TrimSuffix(target, "/"), number, query)
}

// keptFlags returns the given flags that do not choose a state or keys. It hides passwords.
func keptFlags(cmd *cobra.Command) (words []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		switch f.Name {
		case "until", "history", "each-shard", "allow-damage", "match", "deleted":
			return
		case "password":
			values[0] = "xxxxx"
		case "to":
			if u, err := url.Parse(values[0]); err == nil && u.User != nil {
				if _, named := u.User.Password(); !named { // redis://PASSWORD@host
					u.User = url.User("xxxxx")
				}
				values[0] = u.Redacted()
			}
		}
		for _, value := range values {
			switch f.NoOptDefVal {
			case "":
				words = append(words, "--"+f.Name, value)
			case value:
				words = append(words, "--"+f.Name)
			}
		}
	})
	return words
}

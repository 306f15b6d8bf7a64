package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/settings"
)

// shortFlag is another word for a directive on the command line.
type shortFlag struct {
	name, directive string
	kind            settings.Kind
	doc             string
}

func shortFlags() []shortFlag {
	return []shortFlag{
		{"cluster", "cluster-enabled", settings.Bool, "be a node of a cluster"},
		{"bootstrap", "cluster-bootstrap", settings.Bool, "begin a new cluster with this node"},
		{"join", "cluster-join", settings.Hosts, "join the cluster of the node with this port for other nodes, `HOST:PORT`"},
		{"peers", "cluster-peers", settings.Peers, "begin or join a cluster of these nodes, `NAME=HOST:PORT,...`, the same on all of them"},
		{"replicas", "cluster-replicas", settings.Int, "copies of each shard in a new cluster, `N`"},
		{"shards", "cluster-shards", settings.Int, "shards of a new cluster, `N`"},
		{"timing", "cluster-timing", settings.Choice, "how soon a silent leader is replaced, `default|fast|slow`"},
		{"insecure-peers", "cluster-insecure-peers", settings.Bool, "do without certificates between nodes"},
	}
}

func addShortFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	for _, f := range shortFlags() {
		doc := fmt.Sprintf("%s (--%s)", f.doc, f.directive)
		switch f.kind {
		case settings.Bool:
			flags.Bool(f.name, false, doc)
		case settings.Hosts, settings.Peers:
			flags.StringSlice(f.name, nil, doc)
		default:
			flags.String(f.name, "", doc)
		}
	}
}

// shortPairs are the directives that short flags give.
func shortPairs(cmd *cobra.Command) (pairs []settings.Pair, err error) {
	flags := cmd.Flags()
	for _, f := range shortFlags() {
		flag := flags.Lookup(f.name)
		if !flag.Changed {
			continue
		}
		if flags.Changed(f.directive) {
			return nil, cli.Usagef("--%s and --%s are the same: give one of them", f.name, f.directive)
		}
		value := flag.Value.String()
		switch f.kind {
		case settings.Bool:
			value = map[string]string{"true": "yes", "false": "no"}[value]
		case settings.Hosts, settings.Peers:
			words, err := flags.GetStringSlice(f.name)
			if err != nil {
				return nil, err
			}
			value = strings.Join(words, ",")
		}
		pairs = append(pairs, settings.Pair{Name: f.directive, Value: value})
	}
	return pairs, nil
}

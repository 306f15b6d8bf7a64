package admin

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/settings"
)

func configRows() []command.Spec {
	all := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	return []command.Spec{
		command.ContainerRow("config", "2.0.0", "Shows and changes settings."),
		{Name: "config|get", Arity: -3, Flags: adminFlags, Since: "2.0.0", Args: "parameter [parameter ...]",
			Summary:    "Shows the settings whose names match.",
			Complexity: "O(N) for N settings", Local: configGet},
		{Name: "config|resetstat", Arity: 2, Flags: adminFlags, Since: "2.0.0", Tips: all,
			Summary: "Sets the counters of INFO to zero.", Local: configResetStat},
		{Name: "config|rewrite", Arity: 2, Flags: adminFlags, Since: "2.8.0", Tips: all,
			Summary: "Writes the current settings to the configuration file.", Local: notForSentinels(configRewrite)},
		{Name: "config|set", Arity: -4, Flags: adminFlags, Since: "2.0.0", Tips: all,
			Args: "parameter value [parameter value ...]", Summary: "Changes settings until the next start; CONFIG REWRITE keeps them.",
			Complexity: "O(N) for N settings", Secrets: configSecrets,
			Audit: &command.Audit{Changes: changesProtection, Plain: plainSetting, NoNames: true}, Local: configSet},
		command.HelpRow("config", "server", "5.0.0", 0),
	}
}

func configGet(c *command.Ctx) {
	seen := make(map[string]bool)
	at := c.W.Begin()
	for _, pattern := range c.Args[2:] {
		c.Node.Settings.Match(string(pattern), func(name, value string) {
			if seen[name] {
				return
			}
			seen[name] = true
			if name == "cluster-enabled" && c.S.Standalone {
				value = "no"
			}
			if !bytes.ContainsAny(pattern, "*?[") {
				name = string(pattern) // a plain name comes back as it was spelled
			}
			c.W.BulkString(name)
			c.W.BulkString(value)
		})
	}
	c.W.EndMap(at, len(seen))
}

func configSet(c *command.Ctx) {
	words := c.Args[2:]
	if len(words)%2 != 0 {
		c.W.Error(resp.ErrSyntax)
		return
	}
	pairs := make([]settings.Pair, 0, len(words)/2)
	for ; len(words) > 0; words = words[2:] {
		pairs = append(pairs, settings.Pair{Name: string(words[0]), Value: string(words[1])})
	}
	changed, undo, err := c.Node.Settings.Set(pairs)
	if err != nil {
		c.W.Error(err)
		return
	}
	if at := slices.Index(changed, "requirepass"); at >= 0 { // the last: it may replace several passwords, which undo does not know
		changed = append(slices.Delete(changed, at, at+1), "requirepass")
	}
	for i, name := range changed {
		if err := applySetting(c, name); err != nil {
			undo()
			for _, earlier := range changed[:i] {
				_ = applySetting(c, earlier) // back to what was in force before
			}
			c.W.Error(settings.SetError(name, err.Error()))
			return
		}
	}
	c.W.OK()
}

// applySetting makes a setting take effect.
func applySetting(c *command.Ctx, name string) error {
	if name == "requirepass" {
		return c.Node.PasswordChanged()
	}
	return c.Node.Host.SettingChanged(name)
}

func configResetStat(c *command.Ctx) {
	c.Node.Stats.Reset()
	c.W.OK()
}

func configRewrite(c *command.Ctx) {
	if err := c.Node.RewriteConfig(); err != nil {
		c.W.Error(err)
		return
	}
	c.W.OK()
}

package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/machine"
)

// commandUsage is a command that clients have sent.
type commandUsage struct {
	name  string
	calls int64 // number of calls, not counting failed calls
}

// commands finds the commands that clients have sent and streamd does not have.
func (c *checker) commands() error {
	v, ok, err := c.ask("commands", "INFO", "commandstats")
	if !ok {
		return err
	}
	table, missing := admin.NewTable(), []commandUsage{}
	for name, value := range connect.ParseInfo(v) {
		name = strings.TrimPrefix(name, "cmdstat_")
		counts := map[string]int64{}
		for part := range strings.SplitSeq(value, ",") {
			key, number, _ := strings.Cut(part, "=")
			counts[key], _ = strconv.ParseInt(number, 10, 64) // 0 for usec_per_call, which is not used
		}
		if calls := counts["calls"] - counts["failed_calls"]; calls > 0 && (table.Lookup([]byte(name)) == nil || c.hasOwn(name)) {
			missing = append(missing, commandUsage{name, calls})
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.SortFunc(missing, func(a, b commandUsage) int { return cmp.Or(cmp.Compare(b.calls, a.calls), cmp.Compare(a.name, b.name)) })
	operation, err := c.adminCommands(missing)
	if err != nil {
		return err
	}
	var ofClients, ofOperators []string
	for _, u := range missing {
		text := fmt.Sprintf("%s (%d)", strings.ToUpper(strings.ReplaceAll(u.name, "|", " ")), u.calls)
		if operation[u.name] {
			ofOperators = append(ofOperators, text)
		} else {
			ofClients = append(ofClients, text)
		}
	}
	if ofClients != nil {
		c.add("commands", some(ofClients), "streamd does not have them: change the programs that send them", true)
	}
	if ofOperators != nil {
		c.add("commands", some(ofOperators), "nothing, unless scripts or tools of yours send them: "+
			"they only administer the old server", false)
	}
	return nil
}

// hasOwn reports whether the server has its own command of this name, which differs from the
// command in Redis and streamd. Dragonfly's SADDEX takes different arguments.
func (c *checker) hasOwn(name string) bool {
	return name == "saddex" && c.info["dragonfly_version"] != ""
}

// adminCommands returns which of the used commands are meant for operators and replicas, according
// to the admin flag in the server's COMMAND INFO.
func (c *checker) adminCommands(used []commandUsage) (map[string]bool, error) {
	words := []string{"COMMAND", "INFO"}
	for _, u := range used {
		words = append(words, u.name)
	}
	v, ok, err := c.ask("commands", words...)
	all := map[string]bool{}
	if !ok || len(v.Elems) != len(used) {
		return all, err
	}
	for i, row := range v.Elems {
		if len(row.Elems) < 3 { // an older server does not know subcommands by name
			continue
		}
		all[used[i].name] = slices.ContainsFunc(row.Elems[2].Elems, func(flag resp.Value) bool { return string(flag.Text) == "admin" })
	}
	return all, nil
}

const (
	// maxSampledKeys bounds the number of keys whose type is checked, over all databases.
	maxSampledKeys = 100_000
	// keysAtOnce is how many keys are requested in one batch. The server answers other clients
	// between batches.
	keysAtOnce = 200
)

// types looks for keys of types that streamd does not have. SCAN walks over the keys in an order
// that has nothing to do with their names, so its first keys are a fair sample.
func (c *checker) types() error {
	found, example := map[string]int64{}, map[string]string{}
	for _, db := range c.used {
		share := maxSampledKeys * keysOf(c.info["db"+strconv.FormatInt(db, 10)]) / max(c.Keys, 1)
		if ok, err := c.countTypes(db, max(share, keysAtOnce), found, example); !ok {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if !machine.IsType(name) {
			c.add("types", fmt.Sprintf("%s: %d of %d keys, such as %s", name, found[name], c.Looked, resp.Quote([]byte(example[name]))),
				"streamd has no such type: import leaves these keys out and lists them", true)
		}
	}
	return nil
}

// countTypes counts the keys of a database by type. It stops after about limit keys.
func (c *checker) countTypes(db, limit int64, found map[string]int64, example map[string]string) (ok bool, err error) {
	if _, ok, err := c.ask("types", "SELECT", strconv.FormatInt(db, 10)); !ok {
		return false, err
	}
	for cursor := ""; cursor != "0" && limit > 0; {
		page, ok, err := c.ask("types", "SCAN", cmp.Or(cursor, "0"), "COUNT", strconv.Itoa(keysAtOnce))
		if !ok {
			return false, err
		}
		if len(page.Elems) != 2 {
			return false, errors.New("SCAN: the answer has no cursor")
		}
		cursor = string(page.Elems[0].Text)
		keys := page.Elems[1].Elems
		for _, key := range keys {
			c.server.Queue("TYPE", string(key.Text))
		}
		if err := c.server.Flush(); err != nil {
			return false, err
		}
		for _, key := range keys {
			v, err := c.server.Read()
			if err != nil {
				return false, err
			}
			if name := string(v.Text); v.Err() == nil && name != "none" {
				found[name]++
				example[name] = string(key.Text)
			}
		}
		limit -= int64(len(keys))
		c.Looked += int64(len(keys))
	}
	return true, nil
}

package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/migrate/upload"
)

// redisWriter writes to a Redis or Valkey, while its fence keeps all other clients from writing. It
// never reconnects: after a restart or a failover the server may lack earlier writes.
type redisWriter struct {
	*Place
	release rdb.Release // the oldest among the primaries
	longest int         // bytes of the longest payload
	fenced  bool
	scripts bool // the user may run EVAL

	foreign []string         // names of the write commands whose calls are counted
	before  map[string]int64 // the result of counters at the start, plus this program's own calls
}

// redisCommand has the words of a command. A key is its second word.
type redisCommand = []string

// writeTime is how long a server may take for a batch of writes.
const writeTime = 2 * time.Minute

func newRedisWriter(to *Place) (w *redisWriter, err error) {
	w = &redisWriter{Place: to, longest: maxWordBytes}
	for _, n := range to.Nodes {
		if err := w.examine(n); err != nil {
			return nil, err
		}
	}
	for _, spec := range admin.NewTable().Specs() {
		own := spec.Step == command.StepEval || spec.Name == "restore" || spec.Name == "unlink" || strings.HasPrefix(spec.Name, "function")
		if spec.Flags&command.Write != 0 && !own {
			w.foreign = append(w.foreign, spec.Name)
		}
	}
	w.before, err = w.counters()
	return w, err
}

// name returns the same address for a cluster, whichever of its nodes was given.
func (w *redisWriter) name() string { return slices.Min(w.Addrs()) }

// examine finds out which payloads and commands a primary accepts.
func (w *redisWriter) examine(n *connect.Conn) error {
	info, err := askInfo(n, "default")
	if err != nil {
		return err
	}
	r := upload.ReleaseOf(info)
	switch {
	case info["streamd_version"] != "":
		return fmt.Errorf("%s is a streamd: write `streamd import STREAMD --to REDIS --back`", n.Addr)
	case r.Major < 5:
		return fmt.Errorf("%s has version %q, and --back needs Redis 5.0 or later", n.Addr, info["redis_version"])
	case info["role"] == "slave":
		return fmt.Errorf("%s is a replica: give its master %s:%s as --to", n.Addr, info["master_host"], info["master_port"])
	case w.release.Major == 0 || cmp.Or(r.Major-w.release.Major, r.Minor-w.release.Minor) < 0:
		w.release = r
	}
	text, _ := askSetting(n, "proto-max-bulk-len") // a service may hide its settings
	if limit, err := strconv.Atoi(text); err == nil {
		w.longest = min(w.longest, limit)
	}
	if text, _ := askSetting(n, fenceSetting); text == fenceValue && !w.Sharded() {
		_, err := n.Ask("EVAL", "return 1", "0")
		w.fenced, w.scripts = true, err == nil
	}
	return nil
}

// evictions is the field of INFO that counts evicted keys.
const evictions = "evicted_keys"

// counters returns the number of evictions, and of the calls of each foreign command.
func (w *redisWriter) counters() (map[string]int64, error) {
	all := map[string]int64{}
	for _, n := range w.Nodes {
		info, err := askInfo(n, "all")
		if err != nil {
			return nil, err
		}
		all[evictions] += info.Int(evictions)
		for _, name := range w.foreign {
			all[name] += attributes(info["cmdstat_"+name], ",").Int("calls")
		}
	}
	return all, nil
}

// checkUndisturbed returns an error if keys were evicted. Unless the server is shared with other
// applications, it also returns an error if other clients have written.
func (w *redisWriter) checkUndisturbed(shared bool) error {
	now, err := w.counters()
	if err != nil {
		return err
	}
	if n := now[evictions] - w.before[evictions]; n > 0 {
		return fmt.Errorf("%s has evicted %d keys: raise its maxmemory", w.name(), n)
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if now[name] > w.before[name] && !shared {
			return fmt.Errorf("other clients write to %s (%s): stop them, or choose your keys with --match or --db",
				w.name(), strings.ToUpper(name))
		}
	}
	return nil
}

// writeKeys carries out each command at the primary that has its key.
func (w *redisWriter) writeKeys(db int, commands []redisCommand) error {
	for _, n := range w.Nodes {
		own := slices.DeleteFunc(slices.Clone(commands), func(c redisCommand) bool { return w.Of([]byte(c[1])) != n })
		if err := n.Select(db); err != nil {
			return err
		}
		if err := w.write(n, own, w.scripts); err != nil {
			return err
		}
	}
	return nil
}

// write carries out commands at one primary, and returns the first error.
func (w *redisWriter) write(n *connect.Conn, commands []redisCommand, scripted bool) (failed error) {
	if len(commands) == 0 {
		return nil
	}
	for _, c := range commands {
		name := strings.ToLower(c[0])
		if _, counted := w.before[name]; counted {
			w.before[name]++
		}
		scripted = scripted && len(c) <= maxScriptWords
	}
	if w.fenced {
		commands = throughFence(commands, scripted)
	}
	defer n.Deadline(writeTime)()
	for _, c := range commands {
		n.Queue(c...)
	}
	if err := n.Flush(); err != nil {
		return err
	}
	check := func(c redisCommand, v resp.Value) {
		if c[0] == "EVAL" {
			c = c[len(asScript):]
		}
		if err := v.Err(); err != nil && failed == nil {
			failed = fmt.Errorf("%s: %.200q: %w", n.Addr, strings.Join(c[:min(len(c), 2)], " "), err)
		}
	}
	for i, c := range commands {
		v, err := n.Read()
		if err != nil {
			return cmp.Or(failed, err)
		}
		check(c, v)
		for j, queued := range commands[max(i-len(v.Elems), 0):i] { // only EXEC answers with elements
			check(queued, v.Elems[j])
		}
	}
	return failed
}

// maxScriptWords is a little less than the number of values that Lua can unpack.
const maxScriptWords = 7900

// asScript runs the command whose words follow it.
var asScript = redisCommand{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}

// throughFence wraps writes so that a fenced server takes them. A transaction lowers the fence and
// raises it again, so that no other client finds it open. The server refuses to queue a write, but
// it queues a script. Without scripts the fence is open while the server reads the commands.
func throughFence(commands []redisCommand, scripted bool) []redisCommand {
	lower, raise := redisCommand{"CONFIG", "SET", fenceSetting, "0"}, redisCommand{"CONFIG", "SET", fenceSetting, fenceValue}
	if !scripted {
		return slices.Concat([]redisCommand{lower}, commands, []redisCommand{raise})
	}
	all := []redisCommand{{"MULTI"}, lower}
	for _, c := range commands {
		all = append(all, slices.Concat(asScript, c))
	}
	return append(all, raise, redisCommand{"EXEC"})
}

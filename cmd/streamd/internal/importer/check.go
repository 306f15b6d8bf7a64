package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script"
	"github.com/streamd/streamd/server/settings"
)

// Report is the outcome of Check.
type Report struct {
	Server    string // name and version
	Primaries int    // number of servers that share the keys
	Uptime    time.Duration
	Keys      int64
	Bytes     int64   // memory that the keys use on the server
	Databases []int64 // databases that have keys, in order
	Looked    int64   // number of keys whose type was checked
	Findings  []Finding
}

// Finding is a feature of the old server that streamd lacks or implements differently.
type Finding struct {
	What   string // "commands", "settings" …
	Found  string
	Advice string
	Blocks bool // the finding must be resolved before the migration
}

// Blocked returns the number of findings that must be resolved before the migration.
func (r *Report) Blocked() (n int) {
	for _, f := range r.Findings {
		if f.Blocks {
			n++
		}
	}
	return n
}

func (r *Report) add(what, found, advice string, blocks bool) {
	if f := (Finding{what, found, advice, blocks}); !slices.Contains(r.Findings, f) { // primaries are often alike
		r.Findings = append(r.Findings, f)
	}
}

// checker queries one server for Check.
type checker struct {
	*Report
	place  *Place
	server *connect.Conn
	info   connect.Fields
	used   []int64 // databases that have keys on this server
}

// Check asks a server, or all primaries of a cluster, which features its clients use, and compares
// them with what streamd supports. It changes nothing. If the connection's user may not run a
// query, Check reports that as a finding.
func Check(place *Place) (*Report, error) {
	r := &Report{Primaries: len(place.Nodes)}
	var all []*checker
	for _, n := range place.Nodes {
		v, err := n.Do("INFO")
		if err != nil {
			return nil, err
		}
		c := &checker{Report: r, place: place, server: n, info: connect.ParseInfo(v)}
		c.describe()
		all = append(all, c)
	}
	for _, c := range all {
		for _, step := range []func() error{
			c.commands, c.types, c.functions, c.modules, c.settings, c.users, c.databases, c.neighbours, c.switching,
		} {
			if err := step(); err != nil {
				return nil, err
			}
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Compare(rank(a), rank(b))
	})
	return r, nil
}

// rank orders findings so that blocking findings come first.
func rank(f Finding) int {
	if f.Blocks {
		return 0
	}
	return 1
}

// describe reads the server's name, version and data size from INFO.
func (c *checker) describe() {
	c.Server = "Redis " + c.info["redis_version"]
	for _, other := range []string{"Valkey", "Dragonfly", "KeyDB", "streamd"} {
		if version := c.info[strings.ToLower(other)+"_version"]; version != "" {
			c.Server = other + " " + version
		}
	}
	c.Uptime = time.Duration(c.info.Int("uptime_in_seconds")) * time.Second
	c.Bytes += cmp.Or(c.info.Int("used_memory_dataset"), c.info.Int("used_memory"))
	for name, value := range c.info {
		db, err := strconv.ParseInt(strings.TrimPrefix(name, "db"), 10, 64)
		if err != nil || !strings.HasPrefix(value, "keys=") {
			continue
		}
		c.used = append(c.used, db)
		c.Keys += keysOf(value)
	}
	slices.Sort(c.used)
	c.Databases = append(c.Databases, c.used...)
	slices.Sort(c.Databases)
	c.Databases = slices.Compact(c.Databases)
}

// keysOf returns the number of keys in a line of INFO keyspace: "keys=12,expires=0".
func keysOf(line string) int64 { return attributes(line, ",").Int("keys") }

// ask sends a query that the server may refuse. After a refusal ok is false, and ask adds a finding
// unless the server does not know the command.
func (c *checker) ask(what string, words ...string) (v resp.Value, ok bool, err error) {
	v, err = c.server.Do(words...)
	if refused := v.Err(); refused != nil {
		if !connect.Unknown.In(refused) { // an older server lacks the feature
			c.add(what, refused.Error(), "not checked: log in as a user who may use "+strings.Join(words, " "), false)
		}
		return v, false, nil
	}
	return v, err == nil, err
}

func (c *checker) functions() error {
	v, ok, err := c.ask("functions", "FUNCTION", "LIST", "WITHCODE")
	if !ok || len(v.Elems) == 0 {
		return err
	}
	for _, library := range v.Elems {
		about := connect.Pairs(library)
		if _, err := script.ReadLibrary([]byte(about["library_code"])); err != nil {
			c.add("functions", about["library_name"], "streamd cannot load this library: "+err.Error(), true)
		}
	}
	return nil
}

func (c *checker) modules() error {
	v, ok, err := c.ask("modules", "MODULE", "LIST")
	if !ok || len(v.Elems) == 0 {
		return err
	}
	var names []string
	for _, module := range v.Elems {
		names = append(names, connect.Pairs(module)["name"])
	}
	c.add("modules", some(names), "nothing: any use of them is listed under commands and types", false)
	return nil
}

func (c *checker) settings() error {
	v, ok, err := c.ask("settings", "CONFIG", "GET", "*")
	if !ok {
		return err
	}
	var all []settings.Pair
	for i := 0; i+1 < len(v.Elems); i += 2 {
		all = append(all, settings.Pair{Name: string(v.Elems[i].Text), Value: string(v.Elems[i+1].Text)})
	}
	refused, warnings, idle := settings.Trial(all)
	for _, text := range refused {
		c.add("settings", text, "leave it out of the configuration of streamd", true)
	}
	for _, text := range warnings {
		c.add("settings", text, "nothing, unless you rely on it", false)
	}
	if len(idle) > 0 {
		c.add("settings", some(idle), "nothing: they have no effect here", false)
	}
	needed, err := neededSettings(c.server)
	for _, s := range needed {
		c.add("settings", s.String(), "set it for streamd too: programs may depend on it, and no step copies it", false)
	}
	return err
}

func (c *checker) databases() error {
	if len(c.Databases) == 0 || c.Databases[len(c.Databases)-1] == 0 {
		return nil
	}
	var names []string
	for _, db := range c.Databases {
		names = append(names, strconv.FormatInt(db, 10))
	}
	const advice = "nothing, for a single server or one shard: a cluster with several shards has only database 0"
	c.add("databases", some(names), advice, false)
	return nil
}

// maxNamed bounds how many names a finding lists.
const maxNamed = 6

// some joins names with commas. It shortens a long list to the first names and "and N more".
func some(names []string) string {
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed-1], ", "), len(names)-maxNamed+1)
	}
	return strings.Join(names, ", ")
}

// Copy rates, measured between two servers on a busy machine with two cores. The data was 500,000
// keys of a few bytes, and 300 MB in values of 100 KB.
const (
	copiedKeys  = 120_000  // per second
	copiedBytes = 30 << 20 // per second
)

// Copying estimates how long it takes to copy the keys.
func (r *Report) Copying() time.Duration {
	seconds := max(float64(r.Keys)/copiedKeys, float64(r.Bytes)/copiedBytes)
	return time.Duration(seconds * float64(time.Second))
}

package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// intro begins docs/reference/settings.md, with ' for the backquotes that a raw string cannot have.
const intro = `# Settings

This page is made from the table in server/settings; after a change there run
'go test ./server/settings -update'.

## Where settings come from

| what comes later wins | example |
|---|---|
| a file, one directive and its value a line | 'streamd FILE.conf' |
| the environment | 'STREAMD_STREAM_NODE_MAX_BYTES=8kb' |
| the command line | '--stream-node-max-bytes 8kb' |

If a directive is unknown or bad, the server does not start, and lists all of them with where they
stand. 'CONFIG SET' changes a running server, and 'CONFIG REWRITE' brings the file up to date. Sizes
take the units 'k' 'kb' 'm' 'mb' 'g' 'gb' ('k' is 1000, 'kb' is 1024). An empty variable is ignored,
but for settings that can be empty, such as 'save'.

**In a file**

- A line that begins with '#' is a comment, and so is what follows a '#' behind the value. A '#'
  inside a word, in quotes or at the beginning of the value belongs to it: 'requirepass a#b # note'.
  Where it could be both, 'requirepass a #b', the start is refused.
- Values with blanks need quotes, but for those of several words such as 'bind'.
- 'user NAME RULE…' names a user, with rules as 'ACL SETUSER' takes them:
  'user app on >secret ~jobs:* +@stream'.
- 'include FILE' reads another file at this place, 'include conf.d/*.conf' all that match, by name.
  A relative path begins at 'dir' if that is given before, else where the server was started.

**On the command line**

- All words up to the next '--' belong to a directive of several words:
  '--save 60 1 --bind 10.0.0.1 ::1'.
- '-' reads a configuration from standard input.
- Some flags of clusters have a shorter name as well: '--cluster' ('cluster-enabled yes'),
  '--bootstrap', '--join', '--peers', '--replicas', '--shards', '--timing' and '--insecure-peers'
  ('cluster-…').
- Command lines for Redis can be given as they are: 'streamd redis-server FILE.conf --port 6380'.
  What stands before 'redis-server' holds where neither the file nor the rest says otherwise.
`

// document is docs/reference/settings.md, made from the table.
func document() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(intro, "'", "`"))
	for _, section := range table() {
		fmt.Fprintf(&b, "\n## %s\n\n", section.title)
		if section.rows[0].Accepted() {
			b.WriteString("Tools and existing files use these directives. They have no effect, except that `dbfilename`,\n" +
				"`appendfilename` and `appenddirname` name the files of Redis that a first start loads.\n\n" +
				"| directives, with their defaults | values | change |\n|---|---|---|\n")
			writeAccepted(&b, section.rows)
			continue
		}
		b.WriteString("| directive | default | values | change | meaning |\n|---|---|---|---|---|\n")
		for i := range section.rows {
			if section.rows[i].Refused == "" {
				writeRow(&b, &section.rows[i])
			}
		}
	}
	writeRefused(&b)
	return b.String()
}

// writeRefused lists what is refused, with the reason.
func writeRefused(b *strings.Builder) {
	b.WriteString("\n## Refused\n\nThe server does not start with these directives, because it cannot do what they promise.\n\n| directive | accepted | reason |\n|---|---|---|\n")
	for _, r := range New().rows {
		if r.Refused != "" {
			fmt.Fprintf(b, "| `%s` | `%s` | %s |\n", r.Name, cmp.Or(r.Default, `""`), r.Refused)
		}
	}
	reasons := refusedNames()
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		fmt.Fprintf(b, "| `%s` | | %s |\n", name, reasons[name])
	}
}

// writeAccepted lists the directives without an effect. Those that take the same values share a line.
func writeAccepted(b *strings.Builder, rows []Row) {
	alike := map[string][]string{}
	for i := range rows {
		if r := &rows[i]; r.Refused == "" {
			name, shown, rules := r.cells()
			alike[rules] = append(alike[rules], name+" ("+shown+")")
		}
	}
	for _, rules := range slices.Sorted(maps.Keys(alike)) {
		fmt.Fprintf(b, "| %s | %s |\n", strings.Join(alike[rules], "; "), rules)
	}
}

func writeRow(b *strings.Builder, r *Row) {
	name, shown, rules := r.cells()
	fmt.Fprintf(b, "| %s | %s | %s | %s |\n", name, shown, rules, r.Doc)
}

// cells returns a row's names, its default, and the two cells "values" and "change".
func (r *Row) cells() (name, shown, rules string) {
	name = "`" + r.Name + "`"
	if r.Alias != "" {
		name += ", `" + r.Alias + "`"
	}
	change := [...]string{Always: "CONFIG SET", AtStart: "at start", NextStart: "at start", Protected: "at start", Once: "command line"}[r.When]
	return name, "`" + cmp.Or(r.Default, `""`) + "`", r.describe() + " | " + change
}

// describe says which values a row takes.
func (r *Row) describe() string {
	bounds := func(unit string) string {
		if r.Max == maxLong {
			return fmt.Sprintf("%s ≥ %d", unit, r.Min)
		}
		return fmt.Sprintf("%s %d … %d", unit, r.Min, r.Max)
	}
	switch r.Kind {
	case Bool:
		return "yes, no"
	case Int:
		return bounds("integer")
	case Memory:
		return bounds("bytes")
	case Octal:
		return fmt.Sprintf("octal 0 … %o", r.Max)
	case Choice:
		return strings.Join(r.Values, ", ")
	case List:
		return "words"
	case Events:
		return "letters"
	case Output:
		return "class hard soft seconds, …"
	case Host:
		return "host name or address"
	case Zone:
		return "letters, digits, dots, - and _"
	case Label:
		return "letters, digits, - and _"
	case Hosts:
		return "host:port, …"
	case Peers:
		return "name=host:port, …"
	case Amount:
		return "bytes or `auto`"
	case Share:
		return "bytes or a percentage"
	case Percents:
		return "numbers from 0 to 100"
	case Duration:
		return "duration: `500ms`, `30s`, `10m`, `12h`, `7d`"
	case Some:
		return "some of " + strings.Join(r.Values, ", ")
	case Save:
		return "seconds changes, …"
	}
	return "text"
}

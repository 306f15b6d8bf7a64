package console

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
)

// queueView is the page of a stream.
type queueView struct {
	Key         string
	Length      int64
	Delayed     int64
	DiskBytes   int64
	Groups      []groupFigures
	GroupPaging paging
	Messages    []*message
	Progress    progress
	Live        bool // the page shows the newest messages, and follows them
	Options     []option
	Names       []string // field names of the newest message
	Add         *editor
}

// groupFigures is a row of XINFO GROUPS.
type groupFigures struct {
	Name, Position     string
	Pending, Consumers int64
	Unread             int64 // -1: not known
}

// option is a row of XPOLICY EXPLAIN.
type option struct {
	Name, Value, Source string
	What, Takes         string
}

// groupCost is about the time that a row of XINFO GROUPS takes.
const groupCost = 10 * time.Microsecond

func queuePage(v *visit) any {
	key := v.param("key")
	p := &queueView{Key: key, Length: intOf(v.ask(key, "XLEN", key))}
	if len(v.Problems) > 0 {
		return p
	}
	exists := true
	groups, _ := v.console.groups.reuse(v, []string{"XINFO", "GROUPS", key}, func() (list []groupFigures, _ time.Duration) {
		list, exists = v.groupsOf(key)
		return list, time.Duration(len(list)) * groupCost
	})
	if !exists {
		p.Add = v.addEditor(key, nil)
		return p
	}
	p.Groups, p.GroupPaging = pageOf(v, "groups", groups)
	config := v.askIfAllowed(key, "XCFGGET", key)
	p.Delayed, p.DiskBytes, p.Options = intOf(named(config, "delayed")), intOf(named(config, "bytes-disk")), v.optionsOf(key)
	from, options := v.start(), choosers(v.form())
	f := v.follow(key, from, options, 1, v.began.Add(searchTime))
	p.Messages, p.Progress, p.Live = f.Messages, v.progressOf(f, p.Length, options != nil), from == "+" && options == nil
	p.Names = v.newestNames(key)
	p.Add = v.addEditor(key, p.Names)
	return p
}

// maxNames bounds the fields that the form for a new message proposes.
const maxNames = 40

// newestNames returns the names of the fields of the newest message, if they are few and plain.
func (v *visit) newestNames(key string) (names []string) {
	reply := v.askIfAllowed(key, "XSEARCH", key, "+", "COUNT", "1", "CUT", strconv.Itoa(nameBytes))
	fields, _ := readFields(at(at(named(reply, "matches"), 0), 1))
	for i, f := range fields {
		if i == maxNames || len(f.Name) == nameBytes || !allText(f.Name, "") {
			return nil
		}
		names = append(names, f.Name)
	}
	return names
}

var errNoStream = errors.New("there is no such stream")

// groupsOf returns the groups of a stream, if the user may see them.
func (v *visit) groupsOf(key string) (list []groupFigures, exists bool) {
	if !v.may("XINFO", "GROUPS", key) {
		return nil, true
	}
	reply, err := v.send(key, []string{"XINFO", "GROUPS", key})
	if errors.Is(reply.Err(), resp.ErrNoSuchKey) {
		v.problem(errNoStream)
		return nil, false
	}
	for _, row := range v.noting(reply, err).Elems {
		g := groupFigures{
			textOf(named(row, "name")),
			textOf(named(row, "last-delivered-id")),
			intOf(named(row, "pending")),
			intOf(named(row, "consumers")),
			intOf(named(row, "lag")),
		}
		if named(row, "lag").IsNull() {
			g.Unread = -1
		}
		list = append(list, g)
	}
	return list, true
}

// optionsOf returns the options of a stream, or of one of its groups. Warnings about them go to
// the top of the page.
func (v *visit) optionsOf(key string, group ...string) (list []option) {
	for _, row := range v.askIfAllowed(key, append([]string{"XPOLICY", "EXPLAIN", key}, group...)...).Elems {
		o := option{Name: textOf(at(row, 0)), Value: textOf(at(row, 1)), Source: textOf(at(row, 2))}
		if o.Name == "warning" {
			v.Warnings = append(v.Warnings, o.Source)
			continue
		}
		if known, ok := policy.Find([]byte(o.Name)); ok {
			o.What, o.Takes = known.Row().What, known.Row().Takes()
		}
		list = append(list, o)
	}
	if len(list) == 0 {
		return nil
	}
	if len(group) > 0 {
		return withUnset(list, policy.OfGroups)
	}
	return withUnset(list, policy.OfStreams)
}

// withUnset adds the options that replies show only where they are set, so that a user can set
// them.
func withUnset(list []option, scope policy.Scope) []option {
	for i, o := range policy.Options(scope) {
		r := o.Row()
		if !slices.ContainsFunc(list, func(x option) bool { return x.Name == r.Name }) {
			unset := option{Name: r.Name, Value: r.Default, Source: policy.Default, What: r.What, Takes: r.Takes()}
			list = slices.Insert(list, i, unset)
		}
	}
	return list
}

// withoutSeconds matches a time of a browser's form that ends with its minute.
var withoutSeconds = regexp.MustCompile(`T\d\d:\d\d$`)

// start returns the id from which a page lists messages. The user gives an id or a time. The time
// is in UTC, unless the script has added the minutes by which the browser's zone is behind.
func (v *visit) start() string {
	typed := v.typed("at")
	if v.typed("from") != "" || typed == "" {
		return cmp.Or(v.typed("from"), "+")
	}
	if withoutSeconds.MatchString(typed) {
		typed += ":59"
	}
	t, err := time.Parse("2006-01-02T15:04:05", typed)
	if err != nil {
		v.problem(errors.New("a time is written 2030-12-31T23:59"))
		return "+"
	}
	behind, _ := strconv.Atoi(v.typed("zone"))
	return strconv.FormatInt(max(t.Add(time.Duration(behind)*time.Minute+time.Second).UnixMilli()-1, 0), 10)
}

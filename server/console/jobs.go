package console

import (
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// A named job of the workers' libraries has its name in one field, and its payload in another.
const (
	jobField     = "job"
	payloadField = "data"
)

// splitJob returns the name of a named job, and its other fields. Other messages have the name "".
func splitJob(fields []messageField) (name string, others []messageField) {
	i := slices.IndexFunc(fields, func(f messageField) bool { return f.Name == jobField })
	hasPayload := slices.ContainsFunc(fields, func(f messageField) bool { return f.Name == payloadField })
	if i < 0 || fields[i].Value == "" || !hasPayload {
		return "", fields
	}
	return fields[i].Value, slices.Concat(fields[:i], fields[i+1:])
}

// jobsOf returns the names of the named jobs among pending messages, by id.
func (v *visit) jobsOf(key string, rows []pending) map[string]string {
	var ids []stream.ID
	for _, row := range rows {
		id, _ := stream.ParseID([]byte(row.ID), 0)
		ids = append(ids, id)
	}
	slices.SortFunc(ids, stream.ID.Compare)
	ids = slices.Compact(ids)
	names := map[string]string{}
	// One search covers neighbouring ids. If the ids lie far apart, the next searches are short.
	for count := len(ids); len(ids) > 0; {
		from := ids[len(ids)-1].String()
		reply := v.askIfAllowed(key, "XSEARCH", key, from, "COUNT", strconv.Itoa(count), "CUT", strconv.Itoa(listBytes))
		matches := named(reply, "matches").Elems
		if len(matches) == 0 {
			break
		}
		for _, row := range matches {
			m := readMessage(key, row)
			names[m.ID] = m.Job
		}
		oldest, _ := stream.ParseID(at(matches[len(matches)-1], 0).Text, 0)
		left, _ := slices.BinarySearchFunc(ids, oldest, stream.ID.Compare)
		count = min(2*(len(ids)-left), left)
		ids = ids[:left]
	}
	return names
}

// scheduledJob returns the name of the named job that a schedule adds, "" for another message.
func (v *visit) scheduledJob(key, schedule string) string {
	words := v.askIfAllowed(key, "XSCHEDULE", "GET", key, schedule).Elems
	star := slices.IndexFunc(words, func(word resp.Value) bool { return string(word.Text) == "*" })
	fields, _ := readFields(resp.Value{Elems: words[star+1:]})
	name, _ := splitJob(fields)
	return name
}

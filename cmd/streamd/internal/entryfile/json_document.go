package entryfile

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

// Web APIs wrap their records in one object, such as {"data":[…]}. That makes a single entry, which
// is rarely wanted, and takes several times its size in memory.

// maxDocumentBytes bounds an array or object within an entry.
const maxDocumentBytes = 64 << 20

// Programs for jq that yield the records of a document.
const (
	someList = ".PATH.TO.LIST[]"
	byKey    = "to_entries[] | {key} + .value" // for {"id1":{…},"id2":{…}}
)

// minRecords is the number of objects from which the members of an object count as records.
const minRecords = 10

// listPath returns jq's path to the elements of the list in a member.
func listPath(name, value []byte) string {
	if value[0] != '[' {
		return someList
	}
	return "." + strconv.Quote(string(name)) + "[]"
}

func unwrapAdvice(path string) string {
	return fmt.Sprintf("to get one entry per element, pipe it through `jq -c %s`", cli.Quote(path))
}

func hugeDocument(line int64, path string) error {
	return badLine(line, "this JSON would be one entry of over %d MiB: %s; --format objects takes it as it is",
		maxDocumentBytes>>20, unwrapAdvice(path))
}

// boundedValue appends the array or object of the member whose name is the last word of e.
func (r *jsonReader) boundedValue(e *Entry) error {
	limit, from := r.limit, len(e.Data)
	r.limit = min(limit, maxDocumentBytes+e.size())
	err := r.value(e, 1)
	if e.size() > r.limit && r.limit < limit {
		err = hugeDocument(e.Line, listPath(e.Word(e.Words()-1), e.Data[from:]))
	}
	r.limit = limit
	if err != nil || e.Data[from] != '{' {
		return err
	}
	r.objects++
	if e.size() > maxDocumentBytes && r.hasRecordsByKey(e) {
		return hugeDocument(e.Line, byKey)
	}
	return nil
}

// hasRecordsByKey reports whether e has many members, all of which are objects.
func (r *jsonReader) hasRecordsByKey(e *Entry) bool {
	return r.objects >= minRecords && 2*r.objects >= e.Words()
}

// wrappedList returns the path to a list of records that makes up most of e, or "".
func (r *jsonReader) wrappedList(e *Entry) string {
	if r.hasRecordsByKey(e) {
		return byKey
	}
	_, isJob := e.Field("job", nil)
	for i := 1; i < e.Words(); i += 2 {
		v := e.Word(i)
		if isJob && string(e.Word(i-1)) == "data" {
			continue // the payload of a named job
		}
		if 2*len(v) > len(e.Data) && (v[0] == '[' || v[0] == '{') && bytes.Contains(v, []byte("[{")) {
			return listPath(e.Word(i-1), v)
		}
	}
	return ""
}

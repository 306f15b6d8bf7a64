package policy

import (
	"fmt"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/resp"
)

var expression = &kind{"expression", `an expression such as .type == "paid"`, func(_ *Row, given string) (string, bool) {
	_, err := filter.Parse(given)
	return given, err == nil || given == ""
}}

// ParseFilter parses the value of FILTER in a command. The error shows the place of the mistake.
func ParseFilter(given []byte) (*filter.Filter, error) {
	f, err := filter.Parse(string(given))
	if err != nil {
		return nil, resp.Error(fmt.Sprintf("ERR FILTER cannot be '%.128s': %v", given, err)).Safe()
	}
	return f, nil
}

// CheckPath returns an error if the value of the option `word` is neither a field nor a path.
func CheckPath(word string, given []byte) error {
	if _, _, err := field.Parse(string(given)); err != nil {
		return resp.Error(fmt.Sprintf("ERR %s cannot be '%.128s': %v", word, given, err)).Safe()
	}
	return nil
}

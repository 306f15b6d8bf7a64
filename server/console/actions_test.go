package console

import (
	"strings"
	"testing"
)

func TestDeletionsWarnOfOtherGroups(t *testing.T) {
	for _, name := range []string{"trim", "delete"} {
		if text := actions[name].warns(form{}); !strings.Contains(text, "All groups lose") {
			t.Errorf("%s warns: %s", name, text)
		}
	}
}

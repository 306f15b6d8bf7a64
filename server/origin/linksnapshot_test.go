package origin

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestUnreadableSnapshot: the error tells whether another attempt can help, or only another
// setting.
func TestUnreadableSnapshot(t *testing.T) {
	for _, test := range []struct {
		snapshot string
		refused  bool
	}{
		{"VALKEY081\xf2", true},                   // commands between the keys
		{"VCS\x01\x00\x00\x00\x00\x00\x00", true}, // compressed as a whole
		{"REDIS0008\x06\x01k", true},              // a module's value in an early form
		{"REDIS0018\x40\x01k", true},              // an unknown type
		{"VALKEY081\xf3", false},                  // slots are on the move
		{"REDIS0012\x00\xc4", false},              // damaged
	} {
		text := fmt.Sprintf("$%d\r\n%s", len(test.snapshot), test.snapshot)
		c := &conversation{link: &Link{}, sink: newCollector(), in: input{from: strings.NewReader(text)}}
		err := c.snapshot(false)
		if errors.As(err, new(*RefusedError)) != test.refused || errors.As(err, new(*UnavailableError)) == test.refused {
			t.Errorf("%q: %T %[2]v", test.snapshot, err)
		}
	}
}

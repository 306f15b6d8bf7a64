package importer

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/origin"
)

// TestBrokenValue: nothing stays of a large value whose copy breaks off.
func TestBrokenValue(t *testing.T) {
	s := &scriptedServer{}
	c := NewCopier(s.place(), Selection{}, nil)
	if err := c.Take(&origin.Item{Part: &rdb.Part{Key: []byte("k"), More: true}}); err != nil {
		t.Fatal(err)
	}
	s.mu.Lock()
	s.replies = map[string]string{"RESTORE": ""} // the connection ends
	s.mu.Unlock()
	err := c.Take(&origin.Item{Part: &rdb.Part{Key: []byte("k"), Joins: true, More: true}})
	if err == nil || !strings.Contains(err.Error(), `large value "k": run the import again`) {
		t.Error(err)
	}
	for range 2 {
		c.Close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if first := "RESTORE " + temporary([]byte("k")) + " 900000  REPLACE"; s.done[len(deadlineProbes(""))] != first {
		t.Errorf("the temporary key does not expire: %q", s.done)
	}
	want := "DEL " + temporary([]byte("k"))
	if n := len(s.done); s.done[n-1] != want || slices.Contains(s.done[:n-1], want) {
		t.Errorf("%q", s.done)
	}
}

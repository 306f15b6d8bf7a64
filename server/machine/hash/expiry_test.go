package hash

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine"
)

// TestReplicasExpireAlike: a hash and its copy from a snapshot lose the same fields, also if only
// some of the expired ones go.
func TestReplicasExpireAlike(t *testing.T) {
	h := fieldmap.New()
	for i := range 5000 {
		field := []byte(strconv.Itoa(i))
		h.Set(field, field, false, fieldmap.Limits{})
		h.SetDeadline(field, int64(1+i%7))
	}
	var snapshot bytes.Buffer
	if err := h.EncodeTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	replica, err := fieldmap.DecodeFrom(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	op := &machine.Op{Logged: machine.Logged{AtMS: 10, N: [4]int64{1000}}, Context: machine.Context{Known: 3}}
	var gone [2][]string
	for i, each := range []*T{h, replica} {
		removeExpired(each, op, func(field []byte) { gone[i] = append(gone[i], string(field)) })
		op.Known = 0 // a replica has only the flag
	}
	if len(gone[0]) != 1000 || !slices.Equal(gone[0], gone[1]) || h.NextDue() != 2 {
		t.Errorf("gone are %.100q and %.100q, the next is due at %d", gone[0], gone[1], h.NextDue())
	}
}

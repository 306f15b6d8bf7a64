package machine

import (
	"fmt"
	"strings"
	"testing"
)

// TestForgottenTypes: a program that forgets to register the types must not take its own log for
// that of a later release.
func TestForgottenTypes(t *testing.T) {
	types := valueTypes
	defer func() { valueTypes = types }()
	valueTypes = [lastType + 1]TypeSpec{}
	for name, forgetful := range map[string]func(){
		"New":      func() { New(1) },
		"DecodeOp": func() { _, _ = DecodeOp([]byte{200, 1}, &Op{}) },
	} {
		func() {
			defer func() {
				if text := fmt.Sprint(recover()); !strings.Contains(text, "import server/machine/types") {
					t.Errorf("%s: %s", name, text)
				}
			}()
			forgetful()
		}()
	}
}

// TestLastNumbersHaveRows: a new type or op needs a row, not only a number.
func TestLastNumbersHaveRows(t *testing.T) {
	if valueTypes[lastType].name == "" {
		t.Errorf("type %d has no row: list its package in server/machine/types", lastType)
	}
	for name, k := range declared(t, "Kind") {
		if Kind(k).Writes() && opKinds[k].Apply == nil {
			t.Errorf("%s has no row: add it to ops.go of its type, or to kinds.go", name)
		}
	}
	for k := firstQuery; k < NumKinds; k++ {
		if queries[k] == nil {
			t.Errorf("query %d in kind_queries.go has no row: add it to ops.go of its type", k-firstQuery+1)
		}
	}
}

type unknownToRedis struct{ Collection }

func (c unknownToRedis) Freeze() unknownToRedis { return c }
func (c unknownToRedis) Clone() unknownToRedis  { return c }

// TestTypeWithoutDump: DUMP refuses the values of a type that Redis does not have.
func TestTypeWithoutDump(t *testing.T) {
	row := CollectionSpec[unknownToRedis]{Name: "counters"}.Row()
	if payload, err := row.dump(&Frozen{}, &Params{}); payload != nil || err == nil || !strings.Contains(err.Error(), "type counters") {
		t.Errorf("%q, %v", payload, err)
	}
}

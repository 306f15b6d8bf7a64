package bitmap

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

func TestReadFields(t *testing.T) {
	u8, i16 := Integer{8, false}, Integer{16, true}
	tests := []struct {
		line string
		want []Field
		err  error
	}{
		{"", nil, nil},
		{"OVERFLOW sat", nil, nil},
		{"get u8 5 GET i16 #2", []Field{{Type: u8, At: 5}, {Type: i16, At: 32}}, nil},
		{
			"SET u8 0 -1 overflow FAIL OVERFLOW SAT INCRBY i16 #1 7 GET u8 0",
			[]Field{
				{Type: u8, Writes: true, N: -1},
				{Type: i16, At: 16, Writes: true, Adds: true, N: 7, Overflow: Saturate},
				{Type: u8},
			},
			nil,
		},
		{"GET u64 0", nil, errType},
		{"GET i65 0", nil, errType},
		{"GET u0 0", nil, errType},
		{"GET U8 0", nil, errType},
		{"GET 8 0", nil, errType},
		{"GET u8 -1", nil, errPlace},
		{"GET u8 #", nil, errPlace},
		{"GET u8 4294967296", nil, errPlace},
		{"GET u8 #9223372036854775807", nil, errPlace},
		{"GET u8 4294967295", []Field{{Type: u8, At: 4294967295}}, nil},
		{"SET u8 4294967295 1", nil, errPlace},
		{"SET u8 0 x", nil, resp.ErrNotInteger},
		{"SET u8 0", nil, resp.ErrSyntax},
		{"GET u8", nil, resp.ErrSyntax},
		{"OVERFLOW", nil, resp.ErrSyntax},
		{"OVERFLOW none", nil, errOverflow},
		{"PUT u8 0 1", nil, resp.ErrSyntax},
	}
	for _, test := range tests {
		var words [][]byte
		for word := range strings.FieldsSeq(test.line) {
			words = append(words, []byte(word))
		}
		f, i := ReadFields(words), 0
		field, ok, err := f.Next()
		for ; ok; field, ok, err = f.Next() {
			if i >= len(test.want) || field != test.want[i] {
				t.Errorf("%s: field %d is %+v, want %+v", test.line, i, field, test.want)
				break
			}
			i++
		}
		if err != test.err || err == nil && i != len(test.want) {
			t.Errorf("%s: %d fields and %v, want %d and %v", test.line, i, err, len(test.want), test.err)
		}
	}
}

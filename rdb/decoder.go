package rdb

import "bytes"

// Decoder reads one small payload after another, and uses the same memory for their elements. The
// zero value is ready.
type Decoder struct {
	value  Value
	texts  [][]byte
	scores []float64
	digits []byte
	lent   bool // the field texts is in use by the current value
}

// Decode works like the package-level function Decode. The value is valid until the next call.
func (d *Decoder) Decode(payload []byte) (*Value, error) {
	d.value, d.digits, d.lent = Value{Scores: d.scores[:0]}, d.digits[:0], false
	if err := decodeTo(payload, &d.value, reader{room: d}); err != nil {
		return nil, err
	}
	d.texts, d.scores = d.value.Texts, d.value.Scores
	return &d.value, nil
}

// Release drops the references to the last payload, so that its memory can be freed.
func (d *Decoder) Release() {
	clear(d.texts[:cap(d.texts)])
	d.value = Value{}
}

// emptyList returns a list without elements to append to.
func (r *reader) emptyList() [][]byte {
	if r.room == nil || r.room.lent {
		return nil
	}
	r.room.lent = true
	return r.room.texts[:0]
}

// appendPack appends the elements of a listpack to texts.
func (r *reader) appendPack(texts [][]byte, pack []byte) [][]byte {
	u := r.unpack(pack)
	if r.room != nil {
		u.digits = r.room.digits
	}
	for !u.bad && len(u.b) > 0 {
		texts = append(texts, u.text())
	}
	if r.room != nil {
		r.room.digits = u.digits
	}
	if u.bad {
		r.fail()
	}
	r.short = r.short || u.short
	return texts
}

// distinct reports whether the texts at the indexes 0, step, 2*step … differ from each other.
func distinct(texts [][]byte, step int) bool {
	const few = 16 // for so few texts, comparing all pairs is quicker than a map
	if len(texts) <= few*step {
		for i := step; i < len(texts); i += step {
			for j := 0; j < i; j += step {
				if bytes.Equal(texts[i], texts[j]) {
					return false
				}
			}
		}
		return true
	}
	seen := make(map[string]struct{}, len(texts)/step)
	for i := 0; i < len(texts); i += step {
		seen[string(texts[i])] = struct{}{}
		if len(seen) != i/step+1 {
			return false
		}
	}
	return true
}

package hyperloglog

import "encoding/binary"

// Registers is the union of several HyperLogLog strings. Each register holds its maximum over all
// the strings.
type Registers struct {
	values [registers]uint8
	dense  bool // one of the strings was dense
}

// Merge adds a HyperLogLog string to the union.
func (r *Registers) Merge(b []byte) {
	if b[atEncoding] == dense {
		r.dense = true
		r.mergeDense(b[headBytes:])
		return
	}
	for at, index := headBytes, 0; at < len(b); {
		run := runAt(b, at)
		if run.value > 0 {
			for i := index; i < index+run.n; i++ {
				r.values[i] = max(r.values[i], run.value)
			}
		}
		at, index = at+run.size, index+run.n
	}
}

// mergeDense merges the registers of the dense encoding. It reads four 6-bit registers from every
// three bytes.
func (r *Registers) mergeDense(b []byte) {
	for i := 0; i < registers; i, b = i+4, b[3:] {
		four, v := uint32(b[0])|uint32(b[1])<<8|uint32(b[2])<<16, r.values[i:i+4]
		v[0] = max(v[0], uint8(four&63))
		v[1] = max(v[1], uint8(four>>6&63))
		v[2] = max(v[2], uint8(four>>12&63))
		v[3] = max(v[3], uint8(four>>18))
	}
}

// AddTo merges r into b, which must be writable. It returns the resulting string, which may have
// been reallocated. The result is dense if any of the merged strings was dense.
func (r *Registers) AddTo(b []byte) []byte {
	if r.dense && b[atEncoding] == sparse {
		b = toDense(b)
	}
	at, last := start, start // the runs before `last` are final
	for i, value := range r.values {
		if value == 0 {
			continue
		}
		if b[atEncoding] == sparse {
			at, last = seek(b, i, last)
		}
		if value > valueAt(b, i, at) {
			b = raise(b, i, value, at)
		}
	}
	outdate(b)
	return b
}

// Count estimates how many elements were added to the strings.
func (r *Registers) Count() int64 {
	var with histogram
	for i := 0; i < registers; i += 8 {
		if eight := r.values[i : i+8]; binary.LittleEndian.Uint64(eight) == 0 {
			with[0] += 8
		} else {
			for _, value := range eight {
				with[value]++
			}
		}
	}
	return with.estimate()
}

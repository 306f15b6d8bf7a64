package rdb

// LZF (liblzf 3.6), with which Redis compresses long texts, is a sequence of these:
//
//	000nnnnn           n+1 bytes follow as they are
//	nnnddddd d         n+2 bytes are those that stand d+1 before
//	111ddddd n d       the same with n+9
const (
	longestStep = 1 + 32      // bytes
	longestCopy = 7 + 255 + 2 // bytes that three bytes can stand for
	farthest    = 1 << 13     // d+1 at most
)

// unsqueeze decompresses a text of the given size.
func unsqueeze(in []byte, size uint64) ([]byte, bool) {
	if size > uint64(len(in))*longestCopy/3+longestCopy {
		return nil, false
	}
	out, rest, ok := expand(make([]byte, 0, size), in, int(size), false)
	return out, ok && len(rest) == 0 && uint64(len(out)) == size
}

// expand decompresses bytes of in until out has enough bytes, or up to 263 more. It returns the
// bytes of in that it did not use. If more bytes will follow in, it leaves the last ones, which may
// be incomplete.
func expand(out, in []byte, enough int, more bool) (_, rest []byte, ok bool) {
	least := 1
	if more {
		least = longestStep
	}
	for len(out) < enough && len(in) >= least {
		head := int(in[0])
		in = in[1:]
		n := head >> 5
		if n == 0 {
			if n = head + 1; n > len(in) {
				return out, in, false
			}
			out, in = append(out, in[:n]...), in[n:]
			continue
		}
		if n == 7 {
			if len(in) == 0 {
				return out, in, false
			}
			n += int(in[0])
			in = in[1:]
		}
		if len(in) == 0 {
			return out, in, false
		}
		from := len(out) - (head&0x1f<<8 | int(in[0])) - 1
		in = in[1:]
		if from < 0 {
			return out, in, false
		}
		for n += 2; n > 0; { // what is copied may end behind out, and then repeats itself
			piece := out[from:min(from+n, len(out))]
			out = append(out, piece...)
			n -= len(piece)
		}
	}
	return out, in, true
}

package rdb

// Types of lists, with the releases of Redis that write them.
const (
	typeList          = 1  // texts
	typeListZiplist   = 10 // before 3.2, for short lists
	typeListQuicklist = 14 // 3.2: ziplists
	typeListNodes     = 18 // 7.0: listpacks, and long texts separately
)

// Kinds of nodes in a typeListNodes.
const (
	nodePlain  = 1
	nodePacked = 2
)

// AppendList appends the payload of a list of n texts, which next returns one after the other. The
// payload has the form that all releases read.
func AppendList(dst []byte, n int, next func() []byte) []byte {
	from := len(dst)
	dst = appendLength(append(dst, typeList), uint64(n))
	for range n {
		dst = appendText(dst, next())
		if tooLong(dst, from) {
			return dst
		}
	}
	return seal(dst, from, version50)
}

// list reads a list of any type. It refuses an empty one.
func (r *reader) list(kind byte) (texts [][]byte) {
	switch texts = r.emptyList(); kind {
	case typeList:
		for n := r.count(1); n > 0 && !r.bad; n-- {
			texts = append(texts, r.text())
		}
	case typeListZiplist:
		texts = r.zipNode(texts)
	case typeListQuicklist:
		for n := r.count(1); n > 0 && !r.bad; n-- {
			texts = r.zipNode(texts)
		}
	case typeListNodes:
		for n := r.count(2); n > 0 && !r.bad; n-- {
			texts = r.node(texts)
		}
	}
	if len(texts) == 0 {
		r.fail()
	}
	return texts
}

func (r *reader) zipNode(texts [][]byte) [][]byte {
	more, ok := unzip(r.text())
	if !ok {
		r.fail()
	}
	return append(texts, more...)
}

func (r *reader) node(texts [][]byte) [][]byte {
	container, b := r.length(), r.text()
	switch container {
	case nodePlain:
		return append(texts, b)
	case nodePacked:
		return r.appendPack(texts, b)
	}
	r.fail()
	return texts
}

package list

// Same reports whether l is unchanged since `image` was taken from it. It takes constant time.
func (l *List) Same(image *List) bool {
	a, b := &l.tail, &image.tail
	return l.rest == image.rest && a.n == b.n && a.from == b.from && len(a.b) == len(b.b) && (len(a.b) == 0 || &a.b[0] == &b.b[0])
}

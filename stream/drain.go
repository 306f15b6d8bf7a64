package stream

import "io"

// DrainTo is EncodeTo for an image that is not used afterwards. The image gives up each block as it
// is written, so that blocks which have left the stream meanwhile become garbage.
func (s *Stream) DrainTo(w io.Writer) error {
	e := encoder{w: w, drains: true}
	e.begin()
	e.stream(s)
	return e.err
}

// blocks writes the blocks of s, whose nodes are written already.
func (e *encoder) blocks(s *Stream) {
	if !e.drains {
		s.eachBlock(e.block)
		return
	}
	var blocks []*block
	s.eachBlock(func(b *block) { blocks = append(blocks, b) })
	s.tree, s.tail, s.nodes = nil, nil, nodeList{}
	for i, b := range blocks {
		blocks[i] = nil
		e.block(b)
	}
}

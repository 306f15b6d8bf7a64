package stream

// BatchSource is a Source that aborts work when a part is not in memory, and then loads that part
// together with further ones.
type BatchSource interface {
	// Missed reports whether the current work was aborted for a missing part, and will be repeated.
	Missed() bool
	// WantDirectory returns a directory if it is in memory. Otherwise it adds it to the next load.
	WantDirectory(BundleName) *Directory
	// Want adds blocks to the next load. positions is about how many places of the stream are read
	// side by side; 0 asks for whole blocks.
	Want(blocks []WantedBlock, positions int)
}

// WantedBlock is a block, with the entries whose fields will be read.
type WantedBlock struct {
	Directory *Directory
	N         int
	IDs       []ID
}

// missed returns the Source if it has aborted the work under way, else nil.
func (s *Stream) missed() BatchSource {
	if src, ok := s.Source().(BatchSource); ok && src.Missed() {
		return src
	}
	return nil
}

// Want tells a BatchSource which entries the aborted work would have read next. Otherwise each of
// their blocks would abort the work again. Call it with defer.
func (s *Stream) Want(ids []ID, positions int) {
	src := s.missed()
	if src == nil {
		return
	}
	var blocks []WantedBlock
	index := map[*listedBlock]int{}
	for _, id := range ids {
		b := s.disk().ceiling(id)
		if b == nil {
			continue
		}
		if d := src.WantDirectory(b.name); d != nil {
			n := b.blockFrom(d, id)
			at, listed := index[&d.blocks[n]]
			if !listed {
				at, blocks = len(blocks), append(blocks, WantedBlock{Directory: d, N: n})
				index[&d.blocks[n]] = at
			}
			blocks[at].IDs = append(blocks[at].IDs, id)
		}
	}
	src.Want(blocks, positions)
}

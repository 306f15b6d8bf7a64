package executor

import "github.com/streamd/streamd/server/internal/memwatch"

// pageShedding is the part of shedding that ends the growth of a history which has itself filled the
// pages. Otherwise its drained queue would take no job until KEEP ends. The history keeps the size
// that it had when the pages last had room.
type pageShedding struct {
	survey     spareSurvey
	floorBytes int64
	saving     bool // a snapshot retains what is deleted, so producers wait for its end
}

// review runs at each periodic tick.
func (p *pageShedding) review(s *shedding, saving bool) {
	near, roomy := memwatch.PagesRoom(s.memory)
	if !s.active || !near {
		*p = pageShedding{}
		return
	}
	p.saving = saving
	p.survey.need = shortage{resident: true, bundled: !s.spill.Spills()}
	p.survey.sample(s.timed.host.Shards(), s.timed.clock.nowMS)
	if finished := p.survey.known.bytes; roomy || finished < p.floorBytes {
		p.floorBytes = finished
	}
}

// spareBytes returns how much may go. It is 0 for less than one op deletes.
func (p *pageShedding) spareBytes() int64 {
	grown := p.survey.known.bytes - p.floorBytes
	if grown < minShedBytes {
		return 0
	}
	return grown
}

// dueBytes returns how much may go now.
func (p *pageShedding) dueBytes(memory *memwatch.Watch) int64 {
	if p.saving || !memwatch.LacksPages(memory) {
		return 0
	}
	return p.spareBytes()
}

// choose is shedding.choose for an op that deletes up to so many bytes.
func (p *pageShedding) choose(timed *timedWork, bytes int64) (*spareSurvey, spareStream) {
	x, more := p.survey.choose(timed.host.Shards(), 0, timed.clock.nowMS)
	if !more {
		return nil, x
	}
	p.survey.known.bytes -= min(bytes, x.sizeBytes)
	return &p.survey, x
}

package server

import (
	"fmt"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
)

// batchesAhead bounds how far reading the log is ahead of applying it. Waking a thread takes longer than applying a batch.
const batchesAhead = 16

// player carries out the frames of the log at a start. Who reads the log also decodes its ops, a goroutine applies them.
type player struct {
	machine *machine.Machine
	open    *machine.Batch      // being filled, nil if there is none
	free    chan *machine.Batch // batchesAhead of them in all; nil before the first frame
	full    chan *machine.Batch
	failed  chan struct{} // closed at the first error, after which nothing is applied
	ended   chan struct{} // closed when nothing more will be applied

	index uint64 // of the frame that failed, and why; read after failed or ended
	err   error
}

func (p *player) start() {
	p.free, p.full = make(chan *machine.Batch, batchesAhead), make(chan *machine.Batch, batchesAhead)
	p.failed, p.ended = make(chan struct{}), make(chan struct{})
	for range batchesAhead {
		p.free <- new(machine.Batch)
	}
	go p.run()
}

// run applies what was decoded until there is no more, or an op fails.
func (p *player) run() {
	defer close(p.ended)
	for b := range p.full {
		if p.err = bundles.Catch(func() error { return p.apply(b) }); p.err != nil {
			p.index = b.Index()
			close(p.failed)
			return
		}
		b.Reset()
		p.free <- b
	}
}

func (p *player) apply(b *machine.Batch) error {
	_, err := p.machine.ReplayBatchWith(b, collector.Await)
	return err
}

// frame decodes a frame. Its error is that of the frame, or of one before.
func (p *player) frame(payload []byte, index uint64) error {
	if p.free == nil {
		p.start()
	}
	for len(payload) > 0 {
		if p.open == nil {
			select {
			case p.open = <-p.free:
			case <-p.failed:
				return p.err
			}
		}
		rest, err := p.open.Decode(payload, index)
		if err != nil {
			return fmt.Errorf("frame %d: %w", index, err)
		}
		if len(rest) > 0 {
			p.send()
		}
		payload = rest
	}
	return nil
}

// send hands the open batch over: full has room for all there are.
func (p *player) send() {
	p.full <- p.open
	p.open = nil
}

// wait ends the goroutine: it returns when all frames were applied, or one failed, which it names.
func (p *player) wait() (index uint64, err error) {
	if p.free == nil {
		return 0, nil
	}
	if p.open != nil {
		p.send()
	}
	close(p.full)
	<-p.ended
	if p.err != nil {
		return p.index, fmt.Errorf("frame %d: %w", p.index, p.err)
	}
	return 0, nil
}

package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/peer"
)

// A node serves two kinds of files, and tells them apart by the length of the name.
const (
	bundleNameBytes = len(bundles.Name{})
	passNameBytes   = 8 // the number of a pass; the file lists the names of its bundles
)

// healWithin is how long heal retries while some node may still deliver the bundle.
const healWithin = 5 * time.Second

func joinNames(names []bundles.Name) []byte {
	list := make([]byte, 0, len(names)*bundleNameBytes)
	for i := range names {
		list = append(list, names[i][:]...)
	}
	return list
}

func splitNames(list []byte) ([]bundles.Name, error) {
	if len(list)%bundleNameBytes != 0 {
		return nil, fmt.Errorf("a list of bundles has %d bytes", len(list))
	}
	names := make([]bundles.Name, 0, len(list)/bundleNameBytes)
	for name := range slices.Chunk(list, bundleNameBytes) {
		names = append(names, bundles.Name(name))
	}
	return names, nil
}

// openFile opens a file for another member.
func (n *Node) openFile(name []byte) (io.ReadCloser, error) {
	switch {
	case n.options.Bundles == nil:
	case len(name) == bundleNameBytes:
		f, err := n.options.Bundles.Store.OpenFile(bundles.Name(name))
		if err == nil {
			return f, nil
		}
		if _, damaged := errors.AsType[*bundles.DamageError](err); !damaged {
			return nil, err
		}
	case len(name) == passNameBytes && n.started.Load():
		for _, s := range n.bundledShards() {
			if names := s.namesOfPass(binary.LittleEndian.Uint64(name)); names != nil {
				return io.NopCloser(bytes.NewReader(joinNames(names))), nil
			}
		}
	}
	return nil, peer.ErrNoFile
}

// fetcher fetches files one after the other, and keeps its connections until close.
type fetcher struct {
	node  *Node
	conns map[string]*peer.FileConn
}

func (n *Node) newFetcher() fetcher { return fetcher{n, map[string]*peer.FileConn{}} }

func (f fetcher) close() {
	for _, c := range f.conns {
		c.Close()
	}
}

// fetch passes a file of the node id to take.
func (f fetcher) fetch(ctx context.Context, id string, name []byte, take func(io.Reader) error) (err error) {
	c, reused := f.conns[id]
	if !reused {
		if c, err = f.node.net.DialFiles(ctx, id); err != nil {
			return err
		}
		f.conns[id] = c
	}
	if err = c.Fetch(name, take); err == nil || errors.Is(err, peer.ErrNoFile) {
		return err
	}
	c.Close()
	delete(f.conns, id)
	if reused { // the other side ends idle connections
		return f.fetch(ctx, id, name, take)
	}
	return err
}

// from fetches a bundle from the node with this id. On success the file is verified and durable.
func (f fetcher) from(ctx context.Context, id string, name bundles.Name) error {
	return f.fetch(ctx, id, name[:], func(r io.Reader) error { return f.node.options.Bundles.Store.Install(name, r) })
}

// fromAny fetches a bundle from one of the live members. It returns peer.ErrNoFile if all of them
// say that they lack it.
func (f fetcher) fromAny(ctx context.Context, name bundles.Name) error {
	n := f.node
	ids := n.others(n.host.committed.Load())
	// A node whose disk hangs must not be the first in every attempt.
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	failure := peer.ErrNoFile
	for _, id := range ids {
		if !n.alive(id) {
			continue
		}
		err := f.from(ctx, id, name)
		if err == nil {
			return nil
		}
		if !errors.Is(err, peer.ErrNoFile) {
			failure = fmt.Errorf("node %s: %w", id, err)
		}
	}
	return failure
}

// livenessKnown reports whether each other member either answers or counts as failed.
func (n *Node) livenessKnown(state *metaState) bool {
	unsure := func(id string) bool { return !n.alive(id) && n.silent(id) < failedAfter }
	return !slices.ContainsFunc(n.others(state), unsure)
}

// heal replaces a damaged or missing bundle by another node's copy.
func (n *Node) heal(ctx context.Context, name bundles.Name) error {
	if err := n.ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	f := n.newFetcher()
	defer f.close()
	for began := time.Now(); ; {
		allAsked := n.livenessKnown(n.host.committed.Load())
		err := f.fromAny(ctx, name)
		if err == nil {
			return nil
		}
		if allAsked && errors.Is(err, peer.ErrNoFile) || time.Since(began) > healWithin || ctx.Err() != nil || !n.pause(askEvery) {
			n.unhealed.Store(n.options.Bundles.Store.Stats().Damaged)
			return err
		}
	}
}

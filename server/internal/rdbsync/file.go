package rdbsync

import (
	"context"
	"io"
	"strconv"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/session"
)

// file is the content of one RDB file. It belongs to one goroutine.
type file struct {
	*Sender
	ctx           context.Context
	options       session.SyncOptions
	askedMS, atMS int64 // times of the SYNC and of the images

	libraries library.Set
	policies  []policy.Policy
	shards    []shardImage
	small     spool
}

// write writes the same bytes each time.
func (f *file) write(to io.Writer) error {
	w := rdb.NewWriter(to)
	w.Note("redis-ver", "7.2.0")
	w.Note("redis-bits", "64")
	w.Note("ctime", strconv.FormatInt(f.atMS/1000, 10))
	w.Note("streamd-ver", f.version)
	for _, l := range f.libraries.All() {
		w.Library(l.Code)
	}
	if f.options.Functions {
		return w.Close()
	}
	for _, p := range f.policies {
		w.Policy(policyWords(p))
	}
	var from int64
	for _, sh := range f.shards {
		small := f.small.section(from, sh.end)
		if err := bundles.Catch(func() error { return sh.WriteKeys(w, small) }); err != nil {
			return err
		}
		from = sh.end
	}
	return w.Close()
}

func policyWords(p policy.Policy) []string {
	words := []string{p.Name, "MATCH", p.Match}
	if p.Group != "" {
		words = append(words, "GROUP", p.Group)
	}
	for _, v := range p.Values.All() {
		words = append(words, v.Option.String(), v.Canonical())
	}
	return words
}

package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// visitor takes keys of database db. other is the corresponding database on the other server.
type visitor func(db, other int, keys [][]byte) error

// walk visits the chosen keys of p. It fails if it may have missed keys that have moved.
func (v *Verifier) walk(ctx context.Context, p *Place, counterpart func(int) (int, bool), visit visitor) error {
	err := p.Stable(func() error { return v.scanNodes(ctx, p, counterpart, visit) })
	if errors.Is(err, connect.ErrLeaderChanged) {
		return fmt.Errorf("slots have moved in the cluster of %s (%w): run the same command again", p.Nodes[0].Addr, err)
	}
	return err
}

// walkWithRetry is walk, but after a retryable error of a cluster it reopens p, calls reset and
// begins again. An error of visit is final, because it can leave replies of the other server
// unread.
func (v *Verifier) walkWithRetry(ctx context.Context, p *Place, counterpart func(int) (int, bool), reset func(), visit visitor) error {
	if !p.Sharded() {
		return v.walk(ctx, p, counterpart, visit)
	}
	var final error
	attempt := func() error {
		err := v.walk(ctx, p, counterpart, func(db, other int, keys [][]byte) error {
			final = visit(db, other, keys)
			return final
		})
		if final != nil {
			return nil
		}
		return err
	}
	err := p.Recover(attempt(), func() error {
		reset()
		return attempt()
	})
	return cmp.Or(final, err)
}

func (v *Verifier) scanNodes(ctx context.Context, p *Place, counterpart func(int) (int, bool), visit visitor) error {
	all, err := p.databases()
	if err != nil {
		return err
	}
	for _, db := range all {
		other, chosen := counterpart(db)
		if !chosen {
			continue
		}
		for _, n := range p.Nodes {
			err := n.Scan(db, []string{"COUNT", strconv.Itoa(keysAtOnce), "MATCH", cmp.Or(v.choice.Match, "*")}, func(keys [][]byte) error {
				if err := ctx.Err(); err != nil {
					return err
				}
				return visit(db, other, keys)
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

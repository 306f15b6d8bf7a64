package importer

import (
	"context"
	"errors"
	"fmt"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// The delayed entries of a stream travel in one piece, but a disk holds more than a piece does.

// checkDelayed returns an error if the source cannot send the delayed entries of a stream. It
// changes nothing.
func (v *Verifier) checkDelayed(ctx context.Context) error {
	if err := v.detectSource(); err != nil || !v.from.whole || !v.from.hasBundles() {
		return err
	}
	var refused Skips
	var reason string
	visit := func(db, _ int, keys [][]byte) error {
		configs, err := v.from.Each(db, keys, []string{"XCFGGET"})
		for i := 0; i < len(configs) && err == nil; i++ {
			if connect.Pairs(configs[i]).Int("bytes-disk-delayed") <= imageBytes {
				continue
			}
			var images []image
			images, err = v.from.images(db, keys[i:i+1])
			if err == nil && images[0].refused != nil {
				refused.Add(Left{DB: db, Key: keys[i]})
				reason = v.from.whyRefused(images[0].refused)
			}
		}
		return err
	}
	err := v.walkWithRetry(ctx, v.from, v.choice.target, func() { refused = Skips{} }, visit)
	if err != nil || refused.Count == 0 {
		return err
	}
	return fmt.Errorf("nothing was changed, because the source cannot send the delayed entries of %s: %s\n"+
		"To copy only the other keys, add --accept-skipped", refused.List(), reason)
}

// whyRefused explains an error reply to the request for an image.
func (p *Place) whyRefused(refusal error) string {
	if p.whole && errors.Is(refusal, resp.ErrStringTooLong) {
		return "it needs a piece of more than 512 MiB, as a stream with that many delayed entries does: " +
			"move it with `streamd backup` and `streamd restore --to`"
	}
	return refusal.Error()
}

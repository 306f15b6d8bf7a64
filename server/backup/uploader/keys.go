package uploader

import "errors"

var errOtherKey = errors.New("a shard is encrypted to other recipients than this node's: " +
	"give all nodes the same backup-recipient")

// ownKeyRestores reports whether this node's recipients alone can restore the newest moment. Each
// node encrypts to its own setting, because keys from the target could be anybody's.
func (u *Uploader) ownKeyRestores(logs []Log, newestMS int64) bool {
	var err error
	ready, starting := true, u.figures.newestMS.Load() == 0
	for _, log := range logs {
		_, head, _ := u.shard(log.Group())
		if head.Serial > 0 && head.Key != u.Recipients.ID() && !log.Leads() {
			err = errOtherKey
		}
		if head.Key != u.Recipients.ID() || head.NeedsOldKey() || starting && head.KeyMS > 0 && newestMS < head.BaseMS {
			ready = false
		}
	}
	u.setError(keyWork, err)
	return ready
}

package uploader

import (
	"context"
	"time"

	"github.com/streamd/streamd/server/backup"
)

// rereadConfigEvery is how often the stored users and settings are checked for loss and damage.
const rereadConfigEvery = 5 * time.Minute

// configUpload keeps the users and settings in the line of the first shard up to date.
type configUpload struct {
	last    backup.StoredConfig
	checked time.Time
}

// update stores the config, unless the head names an equal one that this process has stored. The
// config of another writer cannot be compared without an identity. When backup-users is switched
// off, update stores an empty config, so that no restore brings back outdated users.
func (c *configUpload) update(ctx context.Context, o *Options, head *backup.Head) (err error) {
	var now backup.Config
	if o.Config != nil {
		now = o.Config()
	} else if head.ConfigMS == 0 {
		return nil
	}
	current := c.last.Line == head.Line && c.last.AtMS == head.ConfigMS && c.last.Equal(now)
	if current && time.Since(c.checked) < rereadConfigEvery {
		return nil
	}
	c.checked = time.Now()
	if !current || !c.last.Intact(ctx, o.Target) {
		c.last, err = head.PutConfig(ctx, o.Target, now)
	}
	return err
}

package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/settings"
)

// openDefault matches the default user of a server without a password. A restore leaves it out
// where it can, because it would override a requirepass of the new server.
var openDefault = regexp.MustCompile(`^default on nopass (\S*sanitize-payload )?~\* &\* \+@all$`)

// config has the users and settings of a backup, and the directory that may get them.
type config struct {
	backup.Config
	dir Directory
}

// readConfig reads the users and settings of the planned state. It fails only if they are wanted.
func (s *Source) readConfig(ctx context.Context, d Directory) (c config, err error) {
	c.dir = d
	if s.catalog != nil {
		p, _ := s.catalog.plan(s.request)
		if p == nil {
			return c, nil // the run reports the error
		}
		c.Config, err = p.config(ctx, s.chosen)
	} else if s.config != nil {
		c.Config, err = s.config(ctx)
	}
	if s.files != nil { // a server in that data directory would use them without being asked
		if err != nil {
			return c, err
		}
		c.dir.Users = c.Users != nil
		c.dir.Settings = c.Settings != nil
	}
	const lacks = "this backup has no %s, which need backup-recipient or backup-users yes: leave out --with-%[1]s"
	switch {
	case errors.As(err, new(*backup.ObjectError)) && (d.Users || d.Settings):
		return c, fmt.Errorf("%w. The data can be restored without --with-users and --with-settings", err)
	case err != nil && (d.Users || d.Settings):
		return c, err
	case d.Users && c.Users == nil:
		return c, fmt.Errorf(lacks, "users")
	case d.Settings && c.Settings == nil:
		return c, fmt.Errorf(lacks, "settings")
	}
	return c, nil
}

// config returns the users and settings for the plan. Unless the user has chosen a moment, it takes
// the newest config of the era. The first shard stores the configs, and may be ahead of the other
// shards.
func (p *plan) config(ctx context.Context, chosen bool) (backup.Config, error) {
	ms, era := int64(math.MaxInt64), p.record
	if chosen {
		ms = p.newestMS()
	}
	single := p.single()
	if single != nil || era == nil {
		era = p.lineage.last(func(r *record) bool { return r.isEra() && r.FromMS <= p.newestMS() })
	}
	if single != nil && (single.HasConfig || era == nil || era.UntilMS() < p.ms-uploadTime.Milliseconds()) {
		return single.Config(ctx)
	}
	if single != nil { // the continuous backup ran at that time
		ms = p.newestMS()
	}
	return p.lineage.history.Config(ctx, cmp.Or(era, new(record)).Number, ms)
}

// databases returns the number of databases that the restored settings give, or 0.
func (c config) databases() (n int) {
	if c.dir.Settings {
		n, _ = strconv.Atoi(c.Settings["databases"])
	}
	return n
}

// write puts the requested files into a staging directory, and prints what effect they will have.
func (c config) write(staging string, r Report) error {
	if err := c.writeUsers(staging, r); err != nil {
		return err
	}
	if !c.dir.Settings {
		if c.Settings != nil {
			r.note("the backup has settings, which only --with-settings restores")
		}
		return nil
	}
	text, commented := settings.FormatRestored(c.Settings, c.dir.Cluster)
	r.note("settings: %d in %s, which the server reads by itself", len(c.Settings)-len(commented),
		filepath.Join(c.dir.Path, settings.RestoredSettings))
	if commented != nil {
		r.note("settings specific to the old machine are commented out in that file: %s", strings.Join(commented, ", "))
	}
	if c.dir.Cluster {
		r.note("each node has its own settings: copy that file into the empty directories of the others")
	}
	return aof.ReplaceFile(aof.OS(), staging, settings.RestoredSettings, []byte(text))
}

func isDefault(user string) bool { return strings.HasPrefix(user, "default ") }

func (c config) writeUsers(staging string, r Report) error {
	lines := slices.DeleteFunc(slices.Clone(c.Users), openDefault.MatchString)
	switch {
	case !c.dir.Users && len(lines) > 0:
		r.note("the backup has users or a password, which only --with-users restores")
	case !c.dir.Users:
	case len(lines) == 0:
		r.note("users: the server had none, and no password")
	case c.dir.Cluster && slices.ContainsFunc(c.Users, isDefault): // or else requirepass has to supply it
		r.note("users: %d, for all nodes of the new cluster", len(c.Users))
		return store.SaveFirstUsers(aof.OS(), staging, c.Users)
	default:
		r.note("users: %d in %s, which the server takes as its aclfile; ACL SAVE stores changes",
			len(lines), filepath.Join(c.dir.Path, settings.RestoredUsers))
		text := "user " + strings.Join(lines, "\nuser ") + "\n"
		return aof.ReplaceFile(aof.OS(), staging, settings.RestoredUsers, []byte(text))
	}
	return nil
}

package backup

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/streamd/streamd/server/backup/objects"
)

const (
	// configMagic precedes the record, because a record alone would look like the envelope of an
	// encrypted object.
	configMagic    = "streamd-config\n"
	maxConfigBytes = 64 << 20
)

// Config has the users and settings of a server. The zero value stands for a backup without them.
type Config struct {
	Users    []string          // lines of an ACL file, without the word "user"
	Settings map[string]string // settings that differ from their defaults; nil: not known
}

// Equal reports whether two configs have the same users and settings.
func (c Config) Equal(o Config) bool {
	return slices.Equal(c.Users, o.Users) && maps.Equal(c.Settings, o.Settings)
}

type configRecord struct {
	Users    [][]byte          `json:"users"` // a key pattern need not be UTF-8
	Settings map[string]string `json:"settings"`
}

func (c Config) put(ctx context.Context, s objects.Store, name string) (stored []byte, err error) {
	r := configRecord{Settings: c.Settings}
	for _, line := range c.Users {
		r.Users = append(r.Users, []byte(line))
	}
	if stored, err = encryptData(s, name, append([]byte(configMagic), encodeRecord(&r)...)); err != nil {
		return nil, err
	}
	return stored, s.Put(ctx, name, stored)
}

func readConfig(ctx context.Context, s objects.Store, name string) (c Config, err error) {
	data, err := fetchObject(ctx, s, name, maxConfigBytes)
	if err == nil {
		data, err = decryptData(s, name, data)
	}
	if err != nil {
		return c, err
	}
	var r configRecord
	if err := decodeRecord(bytes.TrimPrefix(data, []byte(configMagic)), &r); err != nil {
		return c, damaged(name, err)
	}
	for _, line := range r.Users {
		c.Users = append(c.Users, string(line))
	}
	c.Settings = r.Settings
	return c, nil
}

// configObject names the config of a single backup. It lies with the snapshots, and is removed as
// they are if the backup is never completed.
func configObject(number int) string {
	return fmt.Sprintf("%s%08d-0.%s", snapshotFolder, number, configKind)
}

// AddConfig adds users and settings to the backup.
func (w *Writer) AddConfig(c Config) error {
	if _, err := c.put(w.ctx, w.Store, configObject(w.Number)); err != nil {
		return w.explain(err)
	}
	w.unused, w.HasConfig = append(w.unused, configObject(w.Number)), true
	return nil
}

// Config reads the users and settings of the backup.
func (r *Reader) Config(ctx context.Context) (Config, error) {
	if !r.HasConfig {
		return Config{}, nil
	}
	return readConfig(ctx, r.Store, configObject(r.Number))
}

// StoredConfig is a config that this process has added to a history.
type StoredConfig struct {
	Config
	Line
	AtMS int64

	name   string
	stored []byte
}

// PutConfig stores the users and settings that apply from the head's time on. The name also has the
// time of the previous config, so that a reader notices its loss.
func (h *Head) PutConfig(ctx context.Context, s objects.Store, c Config) (StoredConfig, error) {
	atMS := max(h.UntilMS, h.ConfigMS+1)
	name := fmt.Sprintf("%s%d-%d.%s", h.folder(), atMS, h.ConfigMS, configKind)
	stored, err := c.put(ctx, s, name)
	if err != nil {
		return StoredConfig{}, err
	}
	h.ConfigMS = atMS
	return StoredConfig{c, h.Line, atMS, name, stored}, nil
}

// Intact reports whether the target returns the object as it was written.
func (c *StoredConfig) Intact(ctx context.Context, s objects.Store) bool {
	data, err := fetchObject(ctx, s, c.name, maxConfigBytes)
	return err == nil && bytes.Equal(data, c.stored)
}

// configs maps the times of an era's configs to their names. The name of a lost config is a
// pattern.
func (h *History) configs(era int) map[int64]string {
	names := map[int64]string{}
	expect := func(l Line, ms int64) {
		if l.Era == era && ms > 0 {
			names[ms] = cmp.Or(names[ms], fmt.Sprintf("%s%d-*.%s", l.folder(), ms, configKind))
		}
	}
	for l, sh := range h.lines {
		expect(l, sh.head.ConfigMS)
	}
	for _, info := range h.objects {
		if kind, l, n := parseName(info.Name); kind == configKind && l.Era == era {
			names[int64(n[0])] = info.Name
			expect(l, int64(n[1]))
		}
	}
	return names
}

// configAt returns the time of the config that applies at a moment, or 0.
func configAt(configs map[int64]string, ms int64) (atMS int64) {
	for at := range configs {
		if at <= ms {
			atMS = max(atMS, at)
		}
	}
	return atMS
}

// Config reads the users and settings that an era had at a moment.
func (h *History) Config(ctx context.Context, era int, ms int64) (Config, error) {
	all := h.configs(era)
	if name, ok := all[configAt(all, ms)]; ok {
		return readConfig(ctx, h.store, name)
	}
	return Config{}, nil
}

// CheckConfigs reads the configs of all moments, and adds the missing and damaged ones to Faults.
func (h *History) CheckConfigs(ctx context.Context) error {
	for _, e := range h.eras {
		all, spans := h.configs(e[0].Era), h.spans(e)
		if len(spans) == 0 {
			continue
		}
		firstMS := configAt(all, spans[0].FromMS)
		for _, ms := range slices.Sorted(maps.Keys(all)) {
			if ms < firstMS {
				continue
			}
			if _, err := readConfig(ctx, h.store, all[ms]); h.note(err) != nil {
				return err
			}
		}
	}
	return nil
}

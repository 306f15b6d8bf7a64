package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/backup/objects"
)

const (
	manifestVersion  = 2 // 1 lacks HasConfig and encryption
	maxManifestBytes = 1 << 20

	manifestFolder, manifestSuffix = "manifests/", ".json"
	snapshotFolder                 = "snapshots/"
)

// Manifest describes one backup.
type Manifest struct {
	Version int       `json:"version"`
	Number  int       `json:"number"`
	Created time.Time `json:"created"`
	Source  string    `json:"source"`  // for display: the address of the server, or "salvage"
	Cluster string    `json:"cluster"` // id of the cluster; "" for a single server
	Shards  []Shard   `json:"shards"`
	// HasConfig reports whether the backup has users and settings.
	HasConfig bool `json:"config,omitempty"`
	// Origin is stored at the end of Source, because release 0.4.0 refuses unknown fields.
	Origin Origin `json:"-"`
}

const originInSource, originFormat = " lineage=", "%s restored_ms=%d"

func (m Manifest) encode() ([]byte, error) {
	if o := m.Origin; o.Lineage != "" {
		m.Source += originInSource + fmt.Sprintf(originFormat, o.Lineage, o.RestoredMS)
	}
	return json.MarshalIndent(m, "", "  ")
}

// Export is the reply to XBACKUP BEGIN.
type Export struct {
	cluster.Export
	// Encrypts reports whether the server has a backup-recipient.
	Encrypts bool `json:"encrypts,omitempty"`
}

// Shard is the state of one shard in a backup. The state itself names its bundles.
type Shard struct {
	cluster.BackupShard
	SHA256 string `json:"sha256"` // hash of the state, or of its object if that is encrypted
}

func manifestObject(number int) string {
	return fmt.Sprintf("%s%08d%s", manifestFolder, number, manifestSuffix)
}

func snapshotObject(number int, group uint16) string {
	return fmt.Sprintf("%s%08d-%d.snap", snapshotFolder, number, group)
}

// manifestNumber returns the N of N.json, and 0 for any other name.
func manifestNumber(base string) int {
	digits, ok := strings.CutSuffix(base, manifestSuffix)
	if n, err := strconv.Atoi(digits); ok && err == nil && n > 0 {
		return n
	}
	return 0
}

// Numbers returns the numbers of the complete backups of a target, in ascending order.
func Numbers(ctx context.Context, store objects.Store) (all []int, err error) {
	for info, err := range store.List(ctx, manifestFolder) {
		if err != nil {
			return nil, err
		}
		if n := manifestNumber(strings.TrimPrefix(info.Name, manifestFolder)); n > 0 {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all, nil
}

// snapshotNumber returns the N of snapshots/N-GROUP.snap or .config, and 0 for any other name.
func snapshotNumber(name string) (number int) {
	if _, err := fmt.Sscanf(name, snapshotFolder+"%d-%d.", &number, new(int)); err != nil {
		return 0
	}
	return number
}

// WithoutManifest returns the numbers of the backups that have snapshots, but are not in complete.
func WithoutManifest(ctx context.Context, store objects.Store, complete []int) (all []int, err error) {
	for info, err := range store.List(ctx, snapshotFolder) {
		if err != nil {
			return nil, err
		}
		n := snapshotNumber(info.Name)
		if _, found := slices.BinarySearch(complete, n); n > 0 && !found {
			all = append(all, n)
		}
	}
	return slices.Compact(all), nil
}

func readManifest(ctx context.Context, store objects.Store, number int) (m Manifest, err error) {
	path := objects.Path(store, manifestObject(number))
	text, err := objects.Get(ctx, store, manifestObject(number), maxManifestBytes)
	if err != nil {
		return m, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	switch err = d.Decode(&m); {
	case m.Version > manifestVersion:
		return m, fmt.Errorf("%s: %w (format %d, this one knows %d)",
			path, aof.ErrVersion, m.Version, manifestVersion)
	case err == nil && (m.Version < 1 || len(m.Shards) == 0):
		err = errors.New("it lacks its version or its shards")
	}
	if source, origin, ok := strings.Cut(m.Source, originInSource); ok && err == nil {
		m.Source = source
		_, err = fmt.Sscanf(origin, originFormat, &m.Origin.Lineage, &m.Origin.RestoredMS)
	}
	if err != nil {
		return m, &ObjectError{path, err}
	}
	return m, nil
}

package store

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/streamd/streamd/aof"
)

const (
	originName, originMagic = "origin", "STREAMDO"
	maxOriginBytes          = 1 << 12
)

// SaveOrigin stores the JSON that tells backups where the data of a directory comes from.
func SaveOrigin(fsys aof.FS, dataDir string, text []byte) error {
	dir := filepath.Join(dataDir, aof.UploadsName)
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	return aof.SaveFile(fsys, dir, originName, originMagic, text)
}

// LoadOrigin returns the text of SaveOrigin, or nil if its file is missing or damaged.
func LoadOrigin(fsys aof.FS, dataDir string) ([]byte, error) {
	text, err := aof.LoadFile(fsys, filepath.Join(dataDir, aof.UploadsName), originName, originMagic, maxOriginBytes)
	if errors.Is(err, fs.ErrNotExist) || aof.IsDamage(err) {
		return nil, nil
	}
	return text, err
}

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup/objects"
)

// Locate splits TARGET/manifests/N.json into the target and N. It returns any other path unchanged,
// with 0.
func Locate(path string) (target string, number int) {
	if rest, query, ok := strings.Cut(path, "?"); ok && objects.IsURL(path) {
		target, number = Locate(rest)
		return target + "?" + query, number
	}
	folder, base := filepath.Split(path)
	if number = manifestNumber(base); number == 0 {
		return path, 0
	}
	if objects.IsURL(path) {
		if target, ok := strings.CutSuffix(folder, "/"+manifestFolder); ok {
			return target, number
		}
	} else if whole, _ := filepath.Abs(folder); filepath.Base(whole)+"/" == manifestFolder {
		return filepath.Join(folder, ".."), number
	}
	return path, 0
}

// Is reports whether a path of this machine is a target, or a manifest in one.
func Is(fsys aof.FS, path string) bool {
	dir, _ := Locate(path)
	entries, _ := fsys.ReadDir(dir)
	return slices.ContainsFunc(entries, func(e aof.Entry) bool {
		return !e.Dir && (e.Name == aof.BackupMark || e.Name == aof.EncryptedBackupMark)
	})
}

func exists(ctx context.Context, store objects.Store, name string) (bool, error) {
	_, err := objects.Stat(ctx, store, name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Marked reports whether a store is a target.
func Marked(ctx context.Context, store objects.Store) (bool, error) {
	if marked, err := exists(ctx, store, aof.BackupMark); marked || err != nil {
		return marked, err
	}
	return IsEncrypted(ctx, store)
}

// IsEncrypted reports whether a target has the mark of an encrypted one.
func IsEncrypted(ctx context.Context, store objects.Store) (bool, error) {
	return exists(ctx, store, aof.EncryptedBackupMark)
}

// markName returns the mark of a target. An encrypted one lacks aof.BackupMark, so that release
// 0.4.0 takes it for somebody else's directory, and writes nothing.
func markName(encrypted bool) string {
	if encrypted {
		return aof.EncryptedBackupMark
	}
	return aof.BackupMark
}

// CheckEncryption refuses plain data for an encrypted target, and the reverse.
func CheckEncryption(store objects.Store, targetEncrypted bool) error {
	switch {
	case targetEncrypted == Encrypts(store):
		return nil
	case targetEncrypted:
		return fmt.Errorf("%s is encrypted, and takes no plain data: give its public key "+
			"as backup-recipient", store)
	}
	return fmt.Errorf("%s has plain backups, which would stay readable: backup-recipient needs a "+
		"new or empty target", store)
}

// markedForWriter is Marked, but returns an error for a target of the other kind.
func markedForWriter(ctx context.Context, store objects.Store) (bool, error) {
	encrypts := Encrypts(store)
	if other, err := exists(ctx, store, markName(!encrypts)); other || err != nil {
		return false, cmp.Or(err, CheckEncryption(store, !encrypts))
	}
	return exists(ctx, store, markName(encrypts))
}

// Mark makes a target of an empty store. It refuses a store with other content.
func Mark(ctx context.Context, store objects.Store) error {
	if marked, err := markedForWriter(ctx, store); marked || err != nil {
		return err
	}
	if err := objects.CheckNew(store); err != nil {
		return err
	}
	for info, err := range store.List(ctx, "") {
		if err != nil {
			return err
		}
		if strings.HasPrefix(info.Name, ".") {
			continue
		}
		if marked, err := markedForWriter(ctx, store); marked || err != nil { // another writer was quicker
			return err
		}
		return fmt.Errorf("%s holds %s: a backup needs an empty directory or prefix, or one with "+
			"earlier backups of streamd", store, info.Name)
	}
	if err := putOnce(ctx, store, markName(Encrypts(store)), nil); err != nil {
		return err
	}
	_, err := markedForWriter(ctx, store) // a writer of the other kind may have found it empty too
	return err
}

// IsCutCopy reports whether a path is, or lies in, a directory with snapshots of backups. An
// interrupted copy lacks the mark of a target, whose name sorts last.
func IsCutCopy(path string) bool {
	dir, _ := Locate(path)
	bases, _ := fs.Glob(os.DirFS(dir), historyFolder+"*/*/*."+baseKind)
	snapshots, _ := fs.Glob(os.DirFS(dir), snapshotFolder+"????????-1.snap")
	return len(bases)+len(snapshots) > 0
}

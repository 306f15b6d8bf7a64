package api

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// moved maps packages that the release has in internal/ to their folders today. Other programs
// cannot name their paths, but can use their types through exported signatures.
var moved = map[string]string{
	"budget":   "server/internal",
	"bundles":  "aof",
	"fieldmap": "server/internal",
	"holdfile": "server",
	"memwatch": "server/internal",
	"objects":  "server/backup",
}

// repeatMoves moves those packages in a copy of the release, so that their types are compared.
func repeatMoves(t *testing.T, dir string) {
	var paths []string
	for pkg, folder := range moved {
		run(t, dir, "mkdir", "-p", folder)
		run(t, dir, "mv", "internal/"+pkg, folder)
		paths = append(paths, module+"internal/"+pkg, module+folder+"/"+pkg)
	}
	imports := strings.NewReplacer(paths...)
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, []byte(imports.Replace(string(source))), 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

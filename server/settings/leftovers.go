package settings

import (
	"os"
	"path/filepath"
	"strings"
)

// RemoveLeftovers removes the temporary files that a kill during CONFIG REWRITE or ACL SAVE has
// left. It leaves files that it may not remove: they do no harm.
func (s *Settings) RemoveLeftovers() {
	for _, file := range []string{s.File(), s.ACLFile()} {
		path, err := filepath.EvalSymlinks(file)
		if file == "" || err != nil {
			continue
		}
		entries, _ := os.ReadDir(filepath.Dir(path))
		for _, e := range entries {
			rest, begins := strings.CutPrefix(e.Name(), filepath.Base(path)+".")
			number, ends := strings.CutSuffix(rest, ".tmp")
			if begins && ends && number != "" && strings.Trim(number, "0123456789") == "" {
				_ = os.Remove(filepath.Join(filepath.Dir(path), e.Name()))
			}
		}
	}
}

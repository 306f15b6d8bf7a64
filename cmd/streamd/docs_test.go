package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster"
)

var (
	docLink    = regexp.MustCompile(`\]\(([^)\s"]+)\)`) // a quote means a generic call in Go
	docHeading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	docFence   = regexp.MustCompile("(?ms)^```.*?^```")
	docPunct   = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
	docNamed   = regexp.MustCompile(`docs/[a-z0-9/-]+\.md\b`)
	docSource  = regexp.MustCompile("`(\\w[\\w/-]*\\.go)`")
	docLevel   = regexp.MustCompile(`(?m)^ +level +(\d+)$`)
)

// TestDocLinks: all links of the documentation lead somewhere, and all pages that are named in the
// sources exist.
func TestDocLinks(t *testing.T) {
	eachFile(t, func(path, text string) {
		for _, page := range docNamed.FindAllString(text, -1) {
			if _, err := os.Stat(filepath.Join(repository, page)); err != nil {
				t.Errorf("%s names %s, which is not there", path, page)
			}
		}
		if filepath.Ext(path) == ".md" {
			checkLinks(t, path, text)
		}
	})
}

// TestDocSources: each Go file that a page names exists. A page may leave out leading folders.
func TestDocSources(t *testing.T) {
	var files []string
	pages := map[string]string{}
	eachFile(t, func(path, text string) {
		files = append(files, filepath.ToSlash(path))
		if filepath.Ext(path) == ".md" {
			pages[path] = text
		}
	})
	for path, text := range pages {
		for _, m := range docSource.FindAllStringSubmatch(text, -1) {
			if !slices.ContainsFunc(files, func(file string) bool { return strings.HasSuffix(file, "/"+m[1]) }) {
				t.Errorf("%s names %s, which is not there", path, m[1])
			}
		}
	}
}

// TestDocLevels: the samples of `cluster status` show today's feature level.
func TestDocLevels(t *testing.T) {
	eachFile(t, func(path, text string) {
		if filepath.Ext(path) != ".md" {
			return
		}
		for _, m := range docLevel.FindAllStringSubmatch(text, -1) {
			if m[1] != strconv.Itoa(cluster.FeatureLevel) {
				t.Errorf("%s shows level %s, want %d", path, m[1], cluster.FeatureLevel)
			}
		}
	})
}

// repository is the path to the top directory.
var repository = filepath.Join("..", "..")

// eachFile visits the pages and sources of the repository, and the Makefile.
func eachFile(t *testing.T, visit func(path, text string)) {
	t.Helper()
	err := filepath.WalkDir(repository, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if name := d.Name(); d.IsDir() && (name == "node_modules" || strings.HasPrefix(name, ".") && path != repository) {
			return filepath.SkipDir
		}
		if ext := filepath.Ext(path); d.IsDir() || ext != ".md" && ext != ".go" && d.Name() != "Makefile" {
			return nil
		}
		text, err := os.ReadFile(path)
		if err == nil {
			visit(path, string(text))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func checkLinks(t *testing.T, path, text string) {
	for _, m := range docLink.FindAllStringSubmatch(docFence.ReplaceAllString(text, ""), -1) {
		file, anchor, _ := strings.Cut(m[1], "#")
		if strings.Contains(file, "://") {
			continue
		}
		target := path
		if file != "" {
			target = filepath.Join(filepath.Dir(path), file)
		}
		if _, err := os.Stat(target); err != nil {
			t.Errorf("%s links to %s, which is not there", path, m[1])
			continue
		}
		if anchor != "" && !hasAnchor(t, target, anchor) {
			t.Errorf("%s links to %s: there is no such heading", path, m[1])
		}
	}
}

// hasAnchor reports whether a page has a heading with this anchor, as GitHub makes them.
func hasAnchor(t *testing.T, path, anchor string) bool {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range docHeading.FindAllStringSubmatch(docFence.ReplaceAllString(string(text), ""), -1) {
		if strings.ReplaceAll(docPunct.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

// TestEmbeddingPage: the code in docs/embedding.md is the same as in the example, which is tested.
func TestEmbeddingPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/embedding.md")
	if err != nil {
		t.Fatal(err)
	}
	example, err := os.ReadFile("../../examples/gotest/orders_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(page), "```go\n")
	code, _, ok := strings.Cut(code, "```")
	if !ok || !strings.Contains(string(example), code) {
		t.Error("docs/embedding.md shows other code than examples/gotest")
	}
}

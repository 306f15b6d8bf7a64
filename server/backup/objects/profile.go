package objects

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"gopkg.in/ini.v1"

	"github.com/streamd/streamd/internal/textfile"
)

const maxProfileBytes = 1 << 20

// profile is one section of the files of AWS's tools, with its names in lower case.
type profile map[string]string

func profileName() string { return cmp.Or(os.Getenv("AWS_PROFILE"), "default") }

// awsFilePath returns the path in an environment variable. Without it, it returns the path of the
// named file in ~/.aws, or "" if there is no home directory.
func awsFilePath(variable, name string) string {
	if home, err := os.UserHomeDir(); err == nil {
		return cmp.Or(os.Getenv(variable), filepath.Join(home, ".aws", name))
	}
	return os.Getenv(variable)
}

// readProfile reads one file, or the two files in ~/.aws if the path is "". A service may not be
// allowed to read those two.
func readProfile(file string) (profile, error) {
	paths, p := []string{file}, profile{}
	if file == "" {
		paths = []string{awsFilePath("AWS_CONFIG_FILE", "config"), awsFilePath("AWS_SHARED_CREDENTIALS_FILE", "credentials")}
	}
	for _, path := range paths {
		text, err := textfile.Read(path, maxProfileBytes)
		if file == "" && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("the credentials file: %v", err)
		}
		if !p.add(text) { // the parser's error would quote the line
			return nil, fmt.Errorf("%s has a line that is neither [PROFILE] nor NAME = VALUE", path)
		}
	}
	return p, nil
}

// add reports whether a text is well-formed. Lines before the first section count for any profile,
// so a file of variables works too.
func (p profile) add(text string) bool {
	// A secret may contain # and ; or end in a backslash.
	f, err := ini.LoadSources(ini.LoadOptions{
		InsensitiveKeys: true, SpaceBeforeInlineComment: true, IgnoreContinuation: true, AllowNestedValues: true,
	}, []byte(text))
	if err != nil {
		return false
	}
	for _, section := range []string{ini.DefaultSection, profileName(), "profile " + profileName()} {
		maps.Copy(p, f.Section(section).KeysHash())
	}
	for _, section := range []string{profileName(), "profile " + profileName(), "services " + p["services"]} {
		for _, line := range f.Section(section).Key("s3").NestedValues() {
			name, value, _ := strings.Cut(line, "=")
			name = strings.TrimSpace(name)
			if name == "addressing_style" || name == "endpoint_url" && strings.HasPrefix(section, "services ") {
				p[name] = strings.TrimSpace(value)
			}
		}
	}
	return true
}

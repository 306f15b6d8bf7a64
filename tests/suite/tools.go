package suite

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// triedVersions has the programs that the quick run may use. Each pattern matches the output of
// --version for the versions with which the tests are known to pass.
var triedVersions = map[string]*regexp.Regexp{
	"redis-cli":    regexp.MustCompile(`^redis-cli (7\.0|8\.8)\.`),
	"redis-server": regexp.MustCompile(`^Redis server v=(7\.0|8\.8)\.`),
}

// Tool returns the path of a program that the test needs, or calls Missing. The quick run also
// skips the test if PATH has an untried version. A name with a slash is the user's own choice.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name+" is not installed")
	}
	if !All() && !strings.Contains(name, "/") {
		if err := CheckVersion(name, path); err != nil {
			t.Skip(err)
		}
	}
	return path
}

// CheckVersion returns an error unless path is a version of the named program with which the tests
// were tried.
func CheckVersion(name, path string) error {
	tried := triedVersions[name]
	if tried == nil {
		return fmt.Errorf("no version of %s is listed as tried: %s go test takes any", name, Full)
	}
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "--version")
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%s --version: %w", path, err)
	}
	version, _, _ := strings.Cut(string(out), "\n")
	if !tried.MatchString(version) {
		return fmt.Errorf("%s is %q, and the tests were tried only with %s", path, version, tried)
	}
	return nil
}

// Missing skips a test that lacks a tool. In CI the test fails.
func Missing(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(what)
	}
	t.Skip(what)
}

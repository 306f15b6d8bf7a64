package suite

import (
	"os/exec"
	"strings"
	"testing"
)

// TestDisableTestCache relies on the real go command, because no document promises how it caches.
func TestDisableTestCache(t *testing.T) {
	Long(t, "it builds a test several times")
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOFLAGS", strings.ReplaceAll(string(flags), "-count=1", ""))
	for test, want := range map[string]bool{"Cached": true, "InMain": false, "InTest": false} {
		var out []byte
		for range 2 {
			out, err = exec.Command("go", "test", "-run", test, "./testdata/cache").CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
		if cached := strings.Contains(string(out), "(cached)"); cached != want {
			t.Errorf("the second run of Test%s: %s", test, out)
		}
	}
}

package suite

import (
	"os/exec"
	"strings"
	"testing"
)

func TestRecapEndsWithTheFailures(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		Missing(t, "bash is not installed")
	}
	DisableTestCache()
	const later = "ok  \tm/later\t0.1s\n"
	for _, c := range []struct{ name, output, want string }{
		{
			name:   "a subtest",
			output: "--- FAIL: TestA (1s)\n    --- FAIL: TestA/b (1s)\n        a_test.go:7: wrong\nFAIL\nFAIL\tm/a\t1s\n",
			want:   "a_test.go:7: wrong\n\n== failed\n--- FAIL: TestA (1s)\n    --- FAIL: TestA/b (1s)\nFAIL\tm/a\t1s\n",
		},
		{
			name:   "a timeout",
			output: "panic: test timed out after 1s\n\trunning tests:\n\t\tTestA (1s)\n\ngoroutine 1:\nFAIL\tm/a\t1s\n",
			want:   "== failed\npanic: test timed out after 1s\n\t\tTestA (1s)\nFAIL\tm/a\t1s\n",
		},
		{
			name:   "a build",
			output: "# m/a\na.go:1:1: wrong\nFAIL\tm/a [build failed]\n",
			want:   "== failed\nFAIL\tm/a [build failed]\n",
		},
		{
			name:   "a test in Python",
			output: "--- FAIL: TestA (1s)\n" + strings.Repeat("        log\n", 99) + "        FAIL: test_b (c.D)\n",
			want:   "== failed\n--- FAIL: TestA (1s)\n        FAIL: test_b (c.D)\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, code := recap(t, c.output+later, "3")
			if code != 3 || !strings.HasPrefix(got, c.output+later) || !strings.HasSuffix(got, c.want) {
				t.Errorf("exit code %d, and:\n%s", code, got)
			}
		})
	}
	if got, code := recap(t, later, "0"); code != 0 || got != later {
		t.Errorf("after a success: exit code %d, and:\n%s", code, got)
	}
}

// recap runs tests/recap on a command with the given output and exit code.
func recap(t *testing.T, output, code string) (string, int) {
	cmd := exec.CommandContext(t.Context(), "bash", "../recap", "sh", "-c", "cat >&2; exit "+code)
	cmd.Stdin = strings.NewReader(output)
	out, err := cmd.Output()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

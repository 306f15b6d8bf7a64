//go:build linux

package packaging

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// image describes the last stage of a Dockerfile.
type image struct {
	program            string // path of the program that stands for /streamd here
	env                map[string]string
	entrypoint, health []string
}

var assignment = regexp.MustCompile(`(\w+)=(?:"([^"]*)"|(\S+))`)

func readImage(t *testing.T, dockerfile, program string) *image {
	t.Helper()
	im := &image{program: program, env: map[string]string{}}
	for line := range strings.Lines(strings.ReplaceAll(dockerfile, "\\\n", " ")) {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch word {
		case "FROM":
			im = &image{program: program, env: map[string]string{}}
		case "ENV":
			for _, m := range assignment.FindAllStringSubmatch(rest, -1) {
				im.env[m[1]] = m[2] + m[3]
			}
		case "ENTRYPOINT":
			im.entrypoint = list(t, rest)
		case "HEALTHCHECK":
			_, command, _ := strings.Cut(rest, "CMD ")
			im.health = list(t, command)
		}
	}
	if len(im.entrypoint) == 0 {
		t.Fatalf("the image has no entrypoint:\n%s", dockerfile)
	}
	return im
}

// list parses a JSON list of words. JSON is valid YAML.
func list(t *testing.T, text string) (words []string) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &words); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return words
}

// today and release return the image of this repository's Dockerfile, as it is now and as it was in
// release 0.1.0.
func today(t *testing.T) *image {
	t.Helper()
	text, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	program, err := todaysProgram()
	if err != nil {
		t.Fatal(err)
	}
	return readImage(t, string(text), program)
}

func release(t *testing.T) *image {
	t.Helper()
	program, err := releaseProgram()
	if err != nil {
		t.Fatal(err)
	}
	text, err := exec.Command("git", "show", firstRelease.Commit+":Dockerfile").Output()
	if err != nil {
		t.Fatal(err)
	}
	return readImage(t, string(text), program)
}

package main

import (
	"strings"
	"testing"
)

func TestSecretParts(t *testing.T) {
	for line, want := range map[string]string{
		"":                                  "",
		"--port 1 a.conf":                   "--port 1 a.conf",
		"--requirepass secret --port 1":     "--requirepass ****** --port 1",
		"--requirepass=secret a.conf":       "--requirepass=****** a.conf",
		"--requirepass_secret --port 1":     "--requirepass_****** --port 1", // one word
		"--RequirePass secret":              "--RequirePass ******",
		"--requirepass --secret --port 1":   "--requirepass ******** --port 1",
		"--requirepass":                     "--requirepass",
		"--masterauth secret":               "--masterauth ******",
		"--primaryauth secret":              "--primaryauth ******",
		"--tls-key-file-pass secret":        "--tls-key-file-pass ******",
		"--tls-key-file a.key":              "--tls-key-file a.key",
		"--user ann on >secret ~* --port 1": "--user *** ** ******* ** --port 1",
		"--user ann --port 1":               "--user *** --port 1",
		"cluster status --password secret":  "cluster status --password ******",
		"bench xadd --password=secret":      "bench xadd --password=******",
		"work --hide-password orders":       "work --hide-password orders",
		"redis-server --requirepass secret": "redis-server --requirepass ******",
	} {
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "_", " ")
		}
		shown := append([]string(nil), args...)
		for _, part := range secretParts(args) {
			word := args[part.word]
			shown[part.word] = word[:part.from] + strings.Repeat("*", len(word)-part.from)
		}
		if got := strings.Join(shown, " "); got != strings.ReplaceAll(want, "_", " ") {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

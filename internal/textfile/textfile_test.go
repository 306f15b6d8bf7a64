package textfile

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRead(t *testing.T) {
	for name, test := range map[string]struct{ data, want string }{
		"plain":               {"a\nb", "a\nb"},
		"nothing":             {"", ""},
		"a mark":              {"\ufeffa\n", "a\n"},
		"two files with one":  {"\ufeffa\n\ufeffb\n", "a\nb\n"},
		"a mark in a line":    {"a\ufeffb", "a\ufeffb"},
		"Windows":             {"a\r\nb\r\n", "a\r\nb\r\n"},
		"old Mac":             {"a\rb\r", "a\nb\n"},
		"UTF-16 little":       {"\xff\xfea\x00\xfc\x00", "aü"},
		"UTF-16 big":          {"\xfe\xff\x00a\x00\xfc", "aü"},
		"UTF-16, not marked":  {"a\x00\n\x00", "a\n"},
		"UTF-16, not marked2": {"\x00a\x00\n", "a\n"},
	} {
		if got, err := Read(write(t, test.data), 100); got != test.want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, test.want)
		}
	}
}

func TestReadRefuses(t *testing.T) {
	for path, want := range map[string]string{
		write(t, "REDIS0011\xfa\x00"):         "this is not a text file",
		write(t, strings.Repeat("a", 101)):    "is larger than 100 bytes",
		t.TempDir():                           "is a directory",
		filepath.Join(t.TempDir(), "missing"): "no such file",
	} {
		if _, err := Read(path, 100); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestReadPEM: every block is found, whatever was done to the file.
func TestReadPEM(t *testing.T) {
	const a, b = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----",
		"-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----"
	for name, data := range map[string]string{
		"plain":                 a + "\n" + b + "\n",
		"a mark":                "\ufeff" + a + "\n" + b,
		"a mark in the middle":  a + "\n\ufeff" + b,
		"no end of the first":   a + b,
		"the same with a mark":  "\ufeff" + a + "\ufeff" + b,
		"Windows":               "\ufeff" + strings.ReplaceAll(a+"\n"+b, "\n", "\r\n"),
		"old Mac":               strings.ReplaceAll(a+"\n"+b, "\n", "\r"),
		"blanks":                strings.ReplaceAll(a+"\n"+b, "\n", " \t\n"),
		"indented, as in YAML":  "    " + strings.ReplaceAll(a+"\n"+b, "\n", "\n    "),
		"text between them":     "one\n" + a + "\ntwo\n" + b + "\nend",
		"empty lines":           strings.ReplaceAll(a+"\n"+b, "\n", "\n\n"),
		"blanks behind the end": a + "  " + b + "  ",
	} {
		text, err := ReadPEM(write(t, data), 1000)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		first, rest := pem.Decode(text)
		second, _ := pem.Decode(rest)
		if first == nil || second == nil || first.Bytes[0] != 0 || second.Bytes[0] != 4 {
			t.Errorf("%s: a certificate is lost: %q", name, text)
		}
	}
}

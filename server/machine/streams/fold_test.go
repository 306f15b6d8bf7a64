package streams

import (
	"strings"
	"testing"
)

func TestContainsFolded(t *testing.T) {
	for value, text := range map[string]string{
		"Müller":       "müller",
		`M\u00FCller`:  "MÜLLER",
		"Straße":       "STRASSE",
		"ΟΔΟΣ":         "οδος",
		`\ud83d\ude00`: "😀",
		`C:\users\u`:   `c:\USERS\U`,
		"A\xff":        "a\xff",
	} {
		for pad := foldWindow - 20; pad < foldWindow+20; pad++ {
			long := []byte(strings.Repeat("-", pad) + value)
			if !containsFolded(long, Fold([]byte(text))) || containsFolded(long, Fold([]byte(text+"x"))) {
				t.Fatalf("%q in %q after %d bytes", text, value, pad)
			}
		}
	}
}

func TestErrorsAreCut(t *testing.T) {
	long := "x" + strings.Repeat("é", 3000)
	if got := string(CutError([]byte(long))); got != long[:4095] {
		t.Errorf("%d bytes are kept", len(got))
	}
	for text, want := range map[string]string{"": "", "a b": "a b", "\n a \r\nb": "a", long: long[:199], long[:199] + " b": long[:199]} {
		if got := ErrorLine([]byte(text)); string(got) != want || string(ErrorLine(got)) != want {
			t.Errorf("%.20q has the line %q", text, got)
		}
	}
}

// Package textfile reads text files that people write: configurations, users, certificates.
// Editors, Windows and `cat` leave invisible characters in such files, which would change the
// meaning of a line.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf16"
)

// mark is the byte order mark. It may also occur in the middle of a file that was concatenated from
// several files.
const mark = "\ufeff"

// Read returns the text of a file of at most maxBytes, as Decode does.
func Read(path string, maxBytes int) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // nothing was written
	data, err := io.ReadAll(io.LimitReader(f, int64(maxBytes)+1))
	switch {
	case err != nil:
		return "", err
	case len(data) > maxBytes:
		return "", fmt.Errorf("%s is larger than %d bytes", path, maxBytes)
	}
	text, err := Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// Decode converts UTF-8 or UTF-16 data to text without byte order marks. It keeps \n and \r\n line
// ends unchanged, so that a caller that rewrites the file can preserve them.
func Decode(data []byte) (string, error) {
	order := binary.ByteOrder(nil)
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		order = binary.LittleEndian
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		order = binary.BigEndian
	case len(data) > 1 && data[0] != 0 && data[1] == 0: // UTF-16 without a mark: text begins with ASCII
		order = binary.LittleEndian
	case len(data) > 1 && data[0] == 0 && data[1] != 0:
		order = binary.BigEndian
	}
	text := string(data)
	if order != nil {
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	if strings.ContainsRune(text, 0) {
		return "", errors.New("this is not a text file")
	}
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return strings.ReplaceAll(strings.TrimPrefix(text, mark), "\n"+mark, "\n"), nil
}

// ReadPEM returns the text of a PEM file in the form that Go's decoder needs. The decoder silently
// skips a block if anything comes before its first line: a byte order mark, spaces, or the last
// line of another file without a line end.
func ReadPEM(path string, maxBytes int) ([]byte, error) {
	text, err := Read(path, maxBytes)
	if err != nil {
		return nil, err
	}
	const begin = "-----BEGIN "
	text = strings.ReplaceAll(text, begin, "\n"+begin)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(strings.ReplaceAll(line, mark, ""))
	}
	return []byte(strings.Join(lines, "\n")), nil
}

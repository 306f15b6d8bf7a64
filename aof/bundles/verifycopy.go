package bundles

import (
	"bytes"
	"errors"
	"io"
	"sync"
)

// FileName returns the name of a bundle's file in Folder.
func FileName(name Name) string { return name.String() + fileSuffix }

var copyCodec = sync.OnceValue(newCodec)

// VerifyCopy reads a copy of a bundle's file to its end, one block at a time. It verifies the
// checksums, and with deep also the hashes. The error is that of from, or a *DamageError with path.
func VerifyCopy(name Name, path string, from io.Reader, deep bool) error {
	var buf bytes.Buffer // grows only as bytes arrive, whatever a damaged length says
	more := func(n int64) error {
		_, err := buf.ReadFrom(io.LimitReader(from, n))
		return err
	}
	h, err := readCopyHead(name, path, from)
	if err != nil {
		return err
	}
	for n, at := range h.rows {
		buf.Reset()
		switch err = more(at.to - at.from); {
		case err != nil:
			return err
		case int64(buf.Len()) < at.to-at.from:
			err = errShort
		case checksum(buf.Bytes()) != at.crc:
			err = errChecksum
		case deep:
			var raw []byte
			if raw, err = copyCodec().expand(h, n, buf.Bytes()); err == nil {
				err = h.directory.VerifyBlock(n, raw)
			}
		}
		if err != nil {
			return &DamageError{Part{name, n}, path, err}
		}
	}
	buf.Reset()
	if err := more(1); err != nil || buf.Len() == 0 {
		return err
	}
	return &DamageError{Part{name, Head}, path, errors.New("bytes follow its last block")}
}

// ReadFileBytes reads the front of a copy, and returns the size that the copy must have.
func ReadFileBytes(name Name, from io.Reader) (int64, error) {
	h, err := readCopyHead(name, FileName(name), from)
	if err != nil {
		return 0, err
	}
	return h.fileBytes(), nil
}

func readCopyHead(name Name, path string, from io.Reader) (h head, err error) {
	var buf bytes.Buffer
	_, err = buf.ReadFrom(io.LimitReader(from, headerBytes))
	if b := buf.Bytes(); err == nil && len(b) == headerBytes {
		rest := rowBytes*int64(le.Uint32(b[16:])) + int64(le.Uint32(b[20:])) + crcBytes
		_, err = buf.ReadFrom(io.LimitReader(from, rest))
	}
	if err != nil {
		return h, err
	}
	if h, err = (reader{bytes.NewReader(buf.Bytes()), int64(buf.Len())}).head(name); err != nil {
		return h, &DamageError{Part{name, Head}, path, err}
	}
	return h, nil
}

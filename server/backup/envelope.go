package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"filippo.io/age"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/stream"
)

// An encrypted object, little-endian:
//
//	envelope, a record │ an age file │ length of all before u64 │ CRC-32C of all before the length u32
//
// The age file has the name of the object, and then its data. So no object can be swapped for
// another. The footer lets a writer, which has no identity, find truncated and damaged objects.
const (
	envelopeMagic = "streamd-history "
	footerBytes   = 12
	// age adds a tag to each chunk.
	ageChunkBytes, ageTagBytes = 64 << 10, 16
)

// envelope is the readable front of an encrypted object.
type envelope struct {
	Key        string   `json:"key"`               // Recipients.ID
	Recipients []string `json:"recipients"`        // prefixes of the public keys
	Bundles    []string `json:"bundles,omitempty"` // the bundles that a state needs
}

func (e *envelope) bundleNames() (names []bundles.Name, err error) {
	for _, text := range e.Bundles {
		name, ok := stream.ParseBundleName(text)
		if !ok {
			return nil, errors.New("its list of bundles is malformed")
		}
		names = append(names, name)
	}
	return names, nil
}

// footer computes the length and the checksum of the bytes that are written to it.
type footer struct {
	length uint64
	crc    uint32
}

func (f *footer) Write(p []byte) (int, error) {
	f.length, f.crc = f.length+uint64(len(p)), crc32.Update(f.crc, castagnoli, p)
	return len(p), nil
}

func (f *footer) encode() []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, f.length), f.crc)
}

// encrypt writes an object with the output of fill. With nil recipients, the object is plain.
func (r *Recipients) encrypt(to io.Writer, name string, needs []bundles.Name, fill func(io.Writer) error) error {
	if r == nil {
		return fill(to)
	}
	var sum footer
	out, e := io.MultiWriter(to, &sum), envelope{Key: r.id, Recipients: r.hints}
	for _, bundle := range needs {
		e.Bundles = append(e.Bundles, bundle.String())
	}
	if _, err := out.Write(encodeRecord(&e)); err != nil {
		return err
	}
	plain, err := age.Encrypt(out, r.keys...)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(plain, name); err != nil {
		return err
	}
	if err := fill(plain); err != nil {
		return err
	}
	if err := plain.Close(); err != nil {
		return err
	}
	_, err = to.Write(sum.encode())
	return err
}

func (r *Recipients) measure() error {
	return r.encrypt((*counter)(&r.emptyBytes), "", nil, func(io.Writer) error { return nil })
}

// storedBytes returns the stored size of an object with the given amount of data and no list of
// bundles.
func (r *Recipients) storedBytes(name string, size int64) int64 {
	if r == nil {
		return size
	}
	size += int64(len(name))
	return r.emptyBytes + size + (size-1)/ageChunkBytes*ageTagBytes
}

// openEnvelope returns the envelope and the age file of an encrypted object. For a plain object it
// returns nil and the whole object.
func openEnvelope(from io.Reader) (*envelope, io.Reader, error) {
	in := bufio.NewReaderSize(from, 16<<10)
	if magic, err := in.Peek(len(envelopeMagic)); err != nil && err != io.EOF {
		return nil, nil, err
	} else if string(magic) != envelopeMagic {
		return nil, in, nil
	}
	var text []byte
	for range 2 {
		line, err := in.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return nil, nil, err
		}
		text = append(text, line...)
	}
	e, body := new(envelope), &bodyReader{from: in}
	_, _ = body.sum.Write(text) // it never fails
	return e, body, decodeRecord(text, e)
}

// bodyReader reads up to the footer, and verifies it.
type bodyReader struct {
	from *bufio.Reader
	sum  footer
}

func (r *bodyReader) Read(p []byte) (int, error) {
	switch rest, err := r.from.Peek(footerBytes + 1); {
	case err == io.EOF && !bytes.Equal(rest, r.sum.encode()):
		return 0, errChecksum
	case err != nil:
		return 0, err
	}
	n, _ := r.from.Read(p[:min(len(p), r.from.Buffered()-footerBytes)]) // from the buffer
	return r.sum.Write(p[:n])
}

// verifyEnvelope reads an encrypted object to its end, without an identity.
func verifyEnvelope(from io.Reader) error {
	e, body, err := openEnvelope(from)
	switch {
	case err != nil:
		return err
	case e == nil:
		return errPlain
	}
	_, err = io.Copy(io.Discard, body)
	return err
}

// decryptDamaged returns the data of a damaged object, with zeros for its bad chunks. If the last
// chunk is bad, age gives only the chunks before the first bad one.
func (ids *Identities) decryptDamaged(name string, from io.Reader) (data []byte) {
	_, body, _ := openEnvelope(from)
	if body == nil {
		return nil
	}
	file, _ := io.ReadAll(body) // the caller knows that it is damaged
	if plain, size, err := age.DecryptReaderAt(bytes.NewReader(file), int64(len(file)), ids.keys...); err == nil {
		data = make([]byte, size)
		for at := int64(0); at < size; at += ageChunkBytes {
			_, _ = plain.ReadAt(data[at:min(at+ageChunkBytes, size)], at)
		}
	} else if plain, err := age.Decrypt(bytes.NewReader(file), ids.keys...); err == nil {
		data, _ = io.ReadAll(plain)
	}
	return data[min(len(name), len(data)):]
}

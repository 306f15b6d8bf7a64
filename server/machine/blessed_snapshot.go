package machine

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/internal/btrees"
)

// blessedRecord is the first byte of a marked key's record in a snapshot of version 4. It takes the
// place of the type byte of a key's record. These records follow the keys. They count as keys in
// the total at the end of the snapshot and in the digest:
//
//	255 u8 | db | key
const blessedRecord = 255

// blessedImage has the marked keys of one database as they were when the image was made. It never
// changes and needs no lock.
type blessedImage struct {
	db    int
	names *blessedNames
}

// freezeBlessed returns images of the marked keys. It takes constant time for each database.
func (m *Machine) freezeBlessed() (images []blessedImage) {
	for i, d := range m.dbs {
		if d.blessed != nil {
			images = append(images, blessedImage{i, btrees.Copy(d.blessed)})
		}
	}
	return images
}

// blessed writes the records of marked keys and adds their hashes to sum.
func (x *objectWriter) blessed(images []blessedImage, sum *digest) {
	for _, image := range images {
		btrees.Of(image.names).Scan(func(name blessedName) bool {
			x.buf = binary.AppendUvarint(append(x.buf[:0], blessedRecord), uint64(image.db))
			x.buf = append(binary.AppendUvarint(x.buf, uint64(len(name.key))), name.key...)
			x.put(x.buf)
			sum.add(xxh3.Hash128(x.buf))
			return x.err == nil
		})
	}
}

// blessed reads the record of a marked key.
func (in *snapshotReader) blessed(m *Machine) error {
	db := in.uvarint()
	key := in.bytes()
	switch {
	case in.err != nil:
		return in.failed()
	case db >= uint64(len(m.dbs)):
		return badSnapshot("the blessed key %q is in database %d", key, db)
	case !m.bless(m.dbs[db], string(key)):
		return badSnapshot("key %q is blessed twice", key)
	}
	return nil
}

// checkBlessed returns an error if a marked key does not exist. It is called after the whole
// snapshot has been read.
func (m *Machine) checkBlessed() (err error) {
	for _, d := range m.dbs {
		if d.blessed != nil && err == nil {
			btrees.Of(d.blessed).Scan(func(name blessedName) bool {
				if d.keys.head(name.hash, name.key) == nil {
					err = badSnapshot("the blessed key %q is missing", name.key)
				}
				return err == nil
			})
		}
	}
	return err
}

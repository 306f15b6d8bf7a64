package backup

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"

	"filippo.io/age"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
)

var errPlain = errors.New("it is not encrypted")

// keyedStore is a store with encryption keys, which the functions of this package use to write and
// read data. Its own methods see the stored bytes.
type keyedStore struct {
	objects.Store
	recipients *Recipients
	identities Identities

	mu     sync.Mutex // guards opened
	opened []string   // the Recipients.ID of all objects that were decrypted, the latest first
}

// WithRecipients returns a store to which this package writes encrypted data, unless r is nil. The
// result must not be wrapped in another store.
func WithRecipients(s objects.Store, r *Recipients) objects.Store {
	return &keyedStore{Store: s, recipients: r}
}

// WithIdentities is WithRecipients for reading. With any identity, plain data counts as damage.
func WithIdentities(s objects.Store, ids Identities) objects.Store {
	return &keyedStore{Store: s, identities: ids}
}

// Encrypts reports whether a store has recipients.
func Encrypts(s objects.Store) bool { return keyed(s).recipients != nil }

func keyed(s objects.Store) *keyedStore {
	if k, ok := s.(*keyedStore); ok {
		return k
	}
	return &keyedStore{Store: s}
}

// Unwrap lets package objects find the bucket.
func (k *keyedStore) Unwrap() objects.Store { return k.Store }

func (k *keyedStore) decrypts() bool { return len(k.identities.keys) > 0 }

// decrypt returns the data of an object. An error is an error of the reader `from`, an
// *IdentityError, or damage.
func (k *keyedStore) decrypt(name string, from io.Reader) (io.Reader, error) {
	e, body, err := openEnvelope(from)
	given := func(hint string) bool { return slices.Contains(k.identities.hints, hint) }
	switch {
	case err != nil:
		return nil, err
	case e == nil && k.decrypts():
		return nil, errPlain
	case e == nil:
		return body, nil
	case !slices.ContainsFunc(e.Recipients, given):
		return nil, &IdentityError{objects.Path(k, name), e.Recipients, k.identities.hints}
	}
	k.noteOpened(e.Key)
	plain, err := age.Decrypt(body, k.identities.keys...)
	if err != nil {
		return nil, errChecksum // age would blame the identity for a flipped bit in its header
	}
	own := make([]byte, len(name))
	if _, err := io.ReadFull(plain, own); err != nil {
		return nil, err
	}
	if string(own) != name {
		return nil, errors.New("it was written under another name")
	}
	return plain, nil
}

func (k *keyedStore) noteOpened(key string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Contains(k.opened, key) {
		k.opened = append([]string{key}, k.opened...)
	}
}

// bundleCopies returns the objects in which a reader looks for a bundle. A reader always decrypts a
// state before it needs its bundles, and the bundles have the same recipients as the state.
func (k *keyedStore) bundleCopies(name bundles.Name) (copies []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, key := range k.opened {
		copies = append(copies, bundleObject(key, name))
	}
	if copies == nil {
		return []string{BundleObject(name)}
	}
	return copies
}

// encryptData returns the stored form of an object that is in memory.
func encryptData(s objects.Store, name string, data []byte) ([]byte, error) {
	r := keyed(s).recipients
	if r == nil {
		return data, nil
	}
	out := bytes.NewBuffer(make([]byte, 0, r.storedBytes(name, int64(len(data)))))
	err := r.encrypt(out, name, nil, func(to io.Writer) error {
		_, err := to.Write(data)
		return err
	})
	return out.Bytes(), err
}

// decryptData is the reverse of encryptData. It reports damage as an *ObjectError.
func decryptData(s objects.Store, name string, stored []byte) ([]byte, error) {
	k := keyed(s)
	if !k.decrypts() && !bytes.HasPrefix(stored, []byte(envelopeMagic)) {
		return stored, nil
	}
	out := bytes.NewBuffer(make([]byte, 0, len(stored)+bytes.MinRead))
	plain, err := k.decrypt(name, bytes.NewReader(stored))
	if err == nil {
		_, err = out.ReadFrom(plain)
	}
	return out.Bytes(), damaged(name, err)
}

// bundleList has the bundles that a stored state needs.
type bundleList struct {
	key   string // Recipients.ID of the state
	names []bundles.Name
}

// readBundleList reads the front of a stored state. unpack returns the state of a plain object.
func readBundleList(from io.Reader, unpack func(io.Reader) (io.Reader, error)) (l bundleList, err error) {
	e, body, err := openEnvelope(from)
	if err != nil {
		return l, err
	}
	if e != nil {
		l.key = e.Key
		l.names, err = e.bundleNames()
	} else if body, err = unpack(body); err == nil {
		l.names, err = machine.SnapshotBundles(body)
	}
	return l, err
}

func (l bundleList) objects() (all []string) {
	for _, name := range l.names {
		all = append(all, bundleObject(l.key, name))
	}
	return all
}

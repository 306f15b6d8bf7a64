package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/backup/objects"
)

func sure[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// newKey returns a store as the writer and the reader of a new key see it.
func newKey(s objects.Store) (writer, reader objects.Store) {
	var ids Identities
	key := sure(age.GenerateX25519Identity()) //nolint:staticcheck // most keys in use are of this kind
	ids.add(key)
	return WithRecipients(s, sure(ParseRecipients(key.Recipient().String()))), WithIdentities(s, ids)
}

func TestKeysAreParsed(t *testing.T) {
	//nolint:staticcheck // most keys in use are of this kind
	a, b := sure(age.GenerateX25519Identity()), sure(age.GenerateX25519Identity())
	quantum := sure(age.GenerateHybridIdentity())
	publicA, publicB := a.Recipient().String(), b.Recipient().String()
	both := sure(ParseRecipients(publicA + " " + publicB))
	if both.ID() != sure(ParseRecipients(publicB+","+publicA+"\n"+publicB)).ID() || both.ID() == sure(ParseRecipients(publicA)).ID() {
		t.Error("the id does not stand for the set of keys")
	}
	for _, text := range []string{a.String(), publicA[:61], "#", "ssh-ed25519 AAAA", publicA + " " + quantum.Recipient().String()} {
		if _, err := ParseRecipients(text); err == nil || strings.Contains(err.Error(), a.String()[20:]) {
			t.Errorf("recipient %.20s: %v", text, err)
		}
	}
	file, s := filepath.Join(t.TempDir(), "key"), objects.Dir(crashfs.New(), target)
	for text, to := range map[string]*Recipients{
		"# a comment\r\n" + a.String() + "\r\n": both, b.String(): both,
		quantum.String(): sure(ParseRecipients(quantum.Recipient().String())),
		publicA:          nil, a.String() + "Q": nil, "": nil,
	} {
		sure(0, os.WriteFile(file, []byte(text), 0o600))
		ids, err := ReadIdentities(file)
		if err == nil {
			_, err = decryptData(WithIdentities(s, ids), "x", sure(encryptData(WithRecipients(s, to), "x", nil)))
		}
		if (err == nil) != (to != nil) || err != nil && strings.Contains(err.Error(), a.String()[20:]) {
			t.Errorf("identity %.20q: %v", text, err)
		}
	}
}

func TestEncryptedSizes(t *testing.T) {
	writer, reader := newKey(objects.Dir(crashfs.New(), target))
	for _, size := range []int{0, 1, ageChunkBytes - 2, ageChunkBytes - 1, ageChunkBytes, 3*ageChunkBytes - 1} {
		data := bytes.Repeat([]byte("v"), size)
		stored := sure(encryptData(writer, "x", data))
		if want := keyed(writer).recipients.storedBytes("x", int64(size)); int64(len(stored)) != want {
			t.Errorf("%d bytes became %d, want %d", size, len(stored), want)
		}
		if got, err := decryptData(reader, "x", stored); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%d bytes came back as %d: %v", size, len(got), err)
		}
	}
}

func TestDamageIsToldFromAWrongIdentity(t *testing.T) {
	s := objects.Dir(crashfs.New(), target)
	writer, reader := newKey(s)
	_, stranger := newKey(s)
	stored := sure(encryptData(writer, "x", []byte("value")))
	for _, from := range []objects.Store{s, stranger} {
		if _, err := decryptData(from, "x", stored); !LacksIdentity(err) || errors.As(err, new(*ObjectError)) {
			t.Errorf("without the identity: %v", err)
		}
	}
	if _, err := decryptData(reader, "y", stored); !errors.As(err, new(*ObjectError)) {
		t.Errorf("under another name: %v", err)
	}
	for at := range stored {
		flipped := slices.Clone(stored)
		flipped[at] ^= 1
		for _, bad := range [][]byte{flipped, stored[:at]} {
			_, err := decryptData(reader, "x", bad)
			if !errors.As(err, new(*ObjectError)) || verifyEnvelope(bytes.NewReader(bad)) == nil {
				t.Fatalf("damage at %d of %d bytes: %v", at, len(bad), err)
			}
		}
	}
}

func TestDamageCostsOneChunk(t *testing.T) {
	writer, reader := newKey(objects.Dir(crashfs.New(), target))
	stored := sure(encryptData(writer, "x", bytes.Repeat([]byte("v"), 3*ageChunkBytes)))
	stored[len(stored)/2] ^= 1
	for length, want := range map[int]int{len(stored): 2 * ageChunkBytes, len(stored) / 2: ageChunkBytes - 1} {
		data := keyed(reader).identities.decryptDamaged("x", bytes.NewReader(stored[:length]))
		if got := bytes.Count(data, []byte("v")); got != want {
			t.Errorf("%d good bytes of %d, want %d", got, length, want)
		}
	}
}

func TestNewKeyNeedsNoOldObject(t *testing.T) {
	ctx, disk, o := t.Context(), crashfs.New(), newOrigin(t, 3)
	s := objects.Dir(disk, target)
	oldWriter, oldReader := newKey(s)
	writer, reader := newKey(s)
	sure(0, errors.Join(o.backUpTo(oldWriter), o.backUpTo(writer)))
	if err := sure(Open(ctx, oldReader, 2)).CheckIdentity(ctx); !LacksIdentity(err) {
		t.Errorf("the old key: %v", err)
	}
	for _, want := range []int{6, 3} {
		sure(0, sweepBundles(ctx, s, time.Unix(2, 0)))
		if left := sure(StoredBundles(ctx, s)); len(left) != want {
			t.Errorf("expiry has left %d bundles, want %d", len(left), want)
		}
		sure(0, s.Delete(ctx, manifestObject(1)))
	}
	if got, err := verifyIn(reader, 2); got != 3 || err != nil {
		t.Errorf("%d bundles, %v", got, err)
	}
}

// readCounter counts the objects that are opened.
type readCounter struct {
	objects.Store
	reads atomic.Int64
}

func (s *readCounter) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	s.reads.Add(1)
	return s.Store.Open(ctx, name, offset)
}

func TestCutBundleIsSentAgain(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		ctx, disk, o := t.Context(), crashfs.New(), newOrigin(t, 1)
		s, name := &readCounter{Store: objects.Dir(disk, target)}, o.BundleNames()[0]
		var writer, reader objects.Store = s, s
		if encrypted {
			writer, reader = newKey(s)
		}
		sure(0, o.backUpTo(writer))
		w, size := bundleWriter{ctx, keyed(writer), sure(StoredBundles(ctx, s))}, sure(o.files.OpenFile(name)).Size()
		for fileBytes, reads := range map[int64]int64{size: 0, size + 1: 1, 0: 1} {
			s.reads.Store(0)
			if sure(w.NeedsByLength(name, fileBytes)) || s.reads.Load() != reads {
				t.Errorf("a good copy, for a file of %d bytes: needed, or %d reads", fileBytes, s.reads.Load())
			}
		}
		path := w.bundle(name).path()
		good := slices.Clone(disk.ReadFile(path))
		for _, bad := range [][]byte{nil, good[:5], good[:30], good[:len(good)-1], append(good, 0)} {
			disk.WriteFile(path, slices.Clone(bad))
			if _, err := verifyIn(reader, 1); !isDamage(err) || !sure(w.Needs(name)) {
				t.Errorf("%d of %d bytes are no damage: %v", len(bad), len(good), err)
			}
			sure(0, UploadBundles(ctx, writer, o.BundleNames(), o.files))
			if _, err := verifyIn(reader, 1); err != nil {
				t.Errorf("%d of %d bytes were reused: %v", len(bad), len(good), err)
			}
		}
	}
}

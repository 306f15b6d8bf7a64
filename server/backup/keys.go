package backup

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"filippo.io/age"

	"github.com/streamd/streamd/internal/textfile"
)

const (
	// hintLength is how much of a public key a target shows. With the whole key, anybody who may
	// write to the target could forge a backup.
	hintLength = 20

	secretKeyPrefix  = "AGE-SECRET-KEY-"
	maxIdentityBytes = 1 << 20
)

// Recipients are the public keys to which a backup is encrypted. nil stands for a plain backup.
type Recipients struct {
	keys       []age.Recipient
	hints      []string
	id         string
	emptyBytes int64 // the size of an encrypted object without name and data
}

// ParseRecipients reads age public keys, separated by blanks or commas. It returns nil for none.
// Its errors quote no key, because a private one may have been given by mistake.
func ParseRecipients(text string) (*Recipients, error) {
	words := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) })
	if len(words) == 0 {
		return nil, nil
	}
	r := new(Recipients)
	for at, word := range words {
		//nolint:staticcheck // teams have X25519 keys, which the successor of this function refuses
		switch keys, err := age.ParseRecipients(strings.NewReader(word)); {
		case strings.HasPrefix(word, secretKeyPrefix):
			return nil, errors.New("this is a private key: give the public one, which " +
				"`age-keygen -y FILE` prints")
		case err != nil:
			return nil, fmt.Errorf("key %d is no public key of age-keygen (age1…), or mistyped", at+1)
		case !slices.Contains(words[:at], word):
			r.keys, r.hints = append(r.keys, keys...), append(r.hints, hint(word))
		}
	}
	slices.Sort(words)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(words), " ")))
	r.id = hex.EncodeToString(sum[:8])
	if err := r.measure(); err != nil { // age refuses to mix post-quantum keys with others
		return nil, err
	}
	return r, nil
}

// ID names the set of keys, whatever their order. It is "" for nil.
func (r *Recipients) ID() string {
	if r == nil {
		return ""
	}
	return r.id
}

func hint(publicKey string) string { return publicKey[:hintLength] + "..." }

// Identities are the private keys with which a backup is read.
type Identities struct {
	keys  []age.Identity
	hints []string // prefixes of their public keys
}

// ReadIdentities reads files that age-keygen has written. Its errors quote no key.
func ReadIdentities(paths ...string) (all Identities, err error) {
	for _, path := range paths {
		if strings.Contains(path, secretKeyPrefix) {
			return all, errors.New("name the file that has the private key, not the key itself")
		}
		text, err := textfile.Read(path, maxIdentityBytes)
		if err != nil {
			return all, err
		}
		keys, err := age.ParseIdentities(strings.NewReader(strings.TrimSpace(text)))
		if err != nil {
			return all, fmt.Errorf("cannot read private keys (%s…) from %s: give the file that age-keygen wrote. "+
				"If it has a passphrase, decrypt it with `age -d`", secretKeyPrefix, path)
		}
		all.add(keys...)
	}
	return all, nil
}

func (ids *Identities) add(keys ...age.Identity) {
	ids.keys = append(ids.keys, keys...)
	for _, key := range keys {
		switch key := key.(type) {
		case *age.X25519Identity:
			ids.hints = append(ids.hints, hint(key.Recipient().String()))
		case *age.HybridIdentity:
			ids.hints = append(ids.hints, hint(key.Recipient().String()))
		}
	}
}

// IdentityError says that none of the given identities decrypts an object. It does not count as
// damage.
type IdentityError struct {
	path          string
	needed, given []string // prefixes of public keys
}

func (e *IdentityError) Error() string {
	text := fmt.Sprintf("%s is encrypted to %s", e.path, strings.Join(e.needed, " and "))
	if len(e.given) == 0 {
		return text + ": name the file with the private key, as in --identity FILE"
	}
	return fmt.Sprintf("%s, but the identity is that of %s: add --identity with the right file",
		text, strings.Join(e.given, " and "))
}

// LacksIdentity reports whether err wraps an *IdentityError.
func LacksIdentity(err error) bool { return errors.As(err, new(*IdentityError)) }

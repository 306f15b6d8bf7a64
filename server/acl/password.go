package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
)

// hash is the SHA-256 of a password. The password itself is not kept.
type hash [sha256.Size]byte

func (h hash) String() string { return hex.EncodeToString(h[:]) }

func hashOf(password string) hash { return sha256.Sum256([]byte(password)) }

// readHash parses 64 lower-case hexadecimal digits.
func readHash(digits string) (h hash, ok bool) {
	if len(digits) != 2*len(h) {
		return h, false
	}
	for _, c := range []byte(digits) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return h, false
		}
	}
	_, err := hex.Decode(h[:], []byte(digits))
	return h, err == nil
}

// Accepts reports whether a password is one of the user's, or the user needs none. It returns false
// for a nil user, which stands for an unknown user. Its running time depends neither on the result
// nor on the number of passwords. Check Enabled afterwards.
func (u *User) Accepts(password []byte) bool {
	given := hash(sha256.Sum256(password))
	var known []hash
	open := 0
	if u != nil {
		known = u.passwords
		if u.noPass {
			open = 1
		}
	}
	found := 0
	for i := range MaxPasswords {
		var other hash
		exists := 0
		if i < len(known) {
			other, exists = known[i], 1
		}
		found |= exists & subtle.ConstantTimeCompare(given[:], other[:])
	}
	return found|open == 1
}

// addPassword adds a password, and makes the user need one.
func (u *User) addPassword(h hash) {
	u.noPass = false
	if !slices.Contains(u.passwords, h) {
		u.passwords = append(u.passwords, h)
	}
}

func (u *User) removePassword(h hash) (found bool) {
	i := slices.Index(u.passwords, h)
	if i < 0 {
		return false
	}
	u.passwords = slices.Delete(u.passwords, i, i+1)
	return true
}

package cluster

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
)

// The meta group keeps the users of a cluster, once the cluster has users of its own. This package
// does not interpret their lines.

const (
	// maxUsers bounds the number of users of a cluster, maxUserBytes the size of all their lines.
	maxUsers     = 10_000
	maxUserBytes = 1 << 20
)

// checkUsers returns an error if there are too many users. It is not part of apply, because a later
// release may allow more.
func checkUsers(u *facts.Users) error {
	size := 0
	for _, line := range u.Lines {
		size += len(line)
	}
	switch {
	case len(u.Lines) > maxUsers:
		return fmt.Errorf("there would be %d users, and a cluster can have %d", len(u.Lines), maxUsers)
	case size > maxUserBytes:
		return fmt.Errorf("the users would take %d bytes, and those of a cluster can have %d together", size, maxUserBytes)
	}
	return nil
}

// metaUsers are the users in the state of the meta group.
type metaUsers struct{ facts.Users }

// metaUsersJSON is the JSON form of metaUsers.
type metaUsersJSON struct {
	Revision uint64     `json:"revision"`
	List     []metaText `json:"list"`
}

// MarshalJSON implements json.Marshaler.
func (u metaUsers) MarshalJSON() ([]byte, error) {
	out := metaUsersJSON{u.Revision, make([]metaText, len(u.Lines))}
	for i, line := range u.Lines {
		out.List[i] = metaText(line)
	}
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (u *metaUsers) UnmarshalJSON(b []byte) error {
	var in metaUsersJSON
	if err := decodeKnown(b, &in); err != nil {
		return err
	}
	lines := make([]string, len(in.List))
	for i, line := range in.List {
		lines[i] = string(line)
	}
	u.Users = facts.Users{Revision: in.Revision, Lines: lines}
	return nil
}

// setUsers replaces the users. u.Revision is the revision that the new users are based on. The
// change is refused if the users have changed since that revision.
func (s *metaState) setUsers(u facts.Users) (changed bool, err error) {
	switch {
	case s.Level < UsersLevel:
		return false, fmt.Errorf("the cluster has feature level %d, and its users need %d", s.Level, UsersLevel)
	case u.Revision != s.Users.Revision:
		return false, fmt.Errorf("users made from revision %d, there is %d", u.Revision, s.Users.Revision)
	case u.Revision > 0 && slices.Equal(u.Lines, s.Users.Lines):
		return false, nil
	}
	s.Users = metaUsers{facts.Users{Revision: u.Revision + 1, Lines: u.Lines}}
	return true, nil
}

// secret is the key with which nodes prove that they belong to the same cluster when they connect
// to a client port. It must not be shown to anybody else.
type secret []byte

const secretBytes = 32

// String implements fmt.Stringer.
func (secret) String() string { return "(not shown)" }

// GoString implements fmt.GoStringer.
func (secret) GoString() string { return "(not shown)" }

// hideSecret returns the operation as it is written to the log, with the secret in a field that
// release 0.1.0 knows. A node of that release that returns after the level has risen can then read
// the log up to metaRaise. There it learns that it must be upgraded.
func (o *metaOp) hideSecret() *metaOp {
	if o.Kind != metaSetSecret {
		return o
	}
	return &metaOp{Kind: o.Kind, Cluster: base64.StdEncoding.EncodeToString(o.Secret)}
}

// findSecret reverses hideSecret.
func (o *metaOp) findSecret() (err error) {
	if o.Kind == metaSetSecret {
		o.Secret, err = base64.StdEncoding.DecodeString(o.Cluster)
		o.Cluster = ""
	}
	return err
}

// setSecret sets the secret. A secret that is set never changes.
func (s *metaState) setSecret(key secret) (changed bool, err error) {
	switch {
	case s.Level < UsersLevel:
		return false, fmt.Errorf("the cluster has feature level %d, and its secret needs %d", s.Level, UsersLevel)
	case len(key) != secretBytes:
		return false, errors.New("a secret of another length")
	case len(s.Secret) > 0:
		return false, nil
	}
	s.Secret = key
	return true, nil
}

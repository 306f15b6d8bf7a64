package facts

// NodeUsers describes the users in one node's configuration, which count until the cluster has
// users. It is zero after that, and for nodes before feature level 5.
type NodeUsers struct {
	Digest string `json:"digest,omitempty"` // covers password hashes, so clients must not see it
	Open   bool   `json:"open,omitempty"`   // clients need no login
	Named  bool   `json:"named,omitempty"`  // there are users besides the default user
}

// Protected reports whether the node is known to demand a login.
func (u NodeUsers) Protected() bool { return u.Digest != "" && !u.Open }

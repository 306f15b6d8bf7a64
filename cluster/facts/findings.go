package facts

// Finding is a problem that a health check has found. Fields may be added, but never renamed.
type Finding struct {
	Check   string `json:"check"`
	Node    string `json:"node,omitempty"` // name or address; "" for the cluster, or a single server
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
}

// String returns the problem with its node.
func (f Finding) String() string {
	if f.Node == "" {
		return f.Problem
	}
	return "node " + f.Node + ": " + f.Problem
}

// Notice describes a doubtful configuration, such as an unsaved change. It fails no check.
type Notice struct {
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
	Users   string `json:"users,omitempty"` // their names, only for clients that may run ACL LIST
}

// Report is what a node tells the others for their health checks. It is never modified.
type Report struct {
	Findings []Finding         `json:"findings,omitempty"` // about the node itself
	Settings map[string]string `json:"settings,omitempty"` // settings that all nodes should share
	Machine  string            `json:"machine,omitempty"`  // its cluster-machine
	Notices  []Notice          `json:"notices,omitempty"`

	DeletedEarly   int64 `json:"deleted_early,omitempty"`    // entries that it deleted before KEEP was over
	DeletedEarlyMS int64 `json:"deleted_early_ms,omitempty"` // Unix time of the last such deletion

	TrimmedUnread   int64 `json:"trimmed_unread,omitempty"`    // jobs that a limit removed before they were read
	TrimmedUnreadMS int64 `json:"trimmed_unread_ms,omitempty"` // Unix time of the last such removal
}

package backup

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
)

// Origin says where the data of a server or cluster comes from. Release 0.4.0 recorded none.
type Origin struct {
	// Lineage is the id of the server or cluster that first had the data. A restore passes it on.
	Lineage string `json:"lineage,omitempty"`
	// RestoredMS is the moment of the backup that the server was restored from, or 0.
	RestoredMS int64 `json:"restored_ms,omitempty"`
}

// SaveOrigin records the origin of a data directory.
func SaveOrigin(fsys aof.FS, dataDir string, o Origin) error {
	text, _ := json.Marshal(o) // cannot fail: it contains only a number and a string
	return store.SaveOrigin(fsys, dataDir, text)
}

// LoadOrigin returns the origin of a data directory. It is zero if its file is missing or damaged.
func LoadOrigin(fsys aof.FS, dataDir string) (o Origin, err error) {
	text, err := store.LoadOrigin(fsys, dataDir)
	if err == nil && text != nil {
		err = json.Unmarshal(text, &o)
	}
	return o, err
}

// Author is the server or cluster that wrote an era or a single backup. Any field may be unknown.
type Author struct {
	Origin
	Cluster string // id of the cluster; "" for a single server
	Owner   string // the id in the era's Owner
}

func (a Author) name() string { return cmp.Or(a.Lineage, a.Cluster, a.Owner) }

// Lineages returns a name for each author, the same one for those that are related. The authors
// come in the order of their first backups.
//
// Two authors are related if they share an id. An author whose first backup has no origin may have
// been restored from the backup before it, and so counts as related to that one.
func Lineages(authors []Author) []string {
	first := make([]int, len(authors)) // the first of each author's relatives
	join := func(a, b int) {
		low, high := min(first[a], first[b]), max(first[a], first[b])
		for at := high; at <= a; at++ {
			if first[at] == high {
				first[at] = low
			}
		}
	}
	seen := map[string]int{}
	for at, a := range authors {
		first[at] = at
		noIDs := len(seen) == 0
		for _, id := range []string{a.Lineage, a.Cluster, a.Owner} {
			if other, ok := seen[id]; ok {
				join(at, other)
			} else if id != "" {
				seen[id] = at
			}
		}
		if at > 0 && first[at] == at && (a.Lineage == "" || noIDs) {
			join(at, at-1)
		}
	}
	byFirst, names := map[int]string{}, make([]string, len(authors))
	for at, a := range slices.Backward(authors) {
		byFirst[first[at]] = cmp.Or(a.name(), byFirst[first[at]])
	}
	for at := range names {
		names[at] = byFirst[first[at]]
	}
	return names
}

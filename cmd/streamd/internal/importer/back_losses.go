package importer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// Skips returns the items that the Redis does not get, or gets only in part.
func (b *Back) Skips() (s Skips) {
	keys := slices.SortedFunc(maps.Values(b.keysLeft), func(a, b Left) int { return cmp.Or(a.DB-b.DB, bytes.Compare(a.Key, b.Key)) })
	for _, l := range slices.Concat(keys, b.othersLeft) {
		s.Add(l)
	}
	return s
}

// noteLosses records what the newest copy of a key lacks, and reports it unless it was reported
// before.
func (b *Back) noteLosses(k dbKey, losses []string) {
	if len(losses) == 0 {
		delete(b.keysLeft, k)
		return
	}
	l := Left{DB: k.db, Key: []byte(k.key), Reason: strings.Join(losses, "; ")}
	if b.keysLeft[k].Reason != l.Reason {
		b.keysLeft[k] = l
		b.report(l)
	}
}

// copyOthers copies the libraries, and names the losses that belong to no key.
func (b *Back) copyOthers() error {
	var all []Left
	for _, step := range []func() ([]Left, error){b.lostPolicies, b.lostUsers, b.copyLibraries} {
		left, err := step()
		if err != nil {
			return err
		}
		all = append(all, left...)
	}
	for _, l := range all {
		if !slices.ContainsFunc(b.othersLeft, func(known Left) bool { return known.Reason == l.Reason }) {
			b.report(l)
		}
	}
	b.othersLeft = all
	return nil
}

func (b *Back) lostPolicies() (left []Left, err error) {
	v, err := b.from.Nodes[0].Do("XPOLICY", "LIST")
	for _, p := range v.Elems {
		left = append(left, Left{Reason: "policy " + connect.Pairs(p)["name"]})
	}
	return left, err
}

// lostUsers names the users whose clients could not log in at the Redis.
func (b *Back) lostUsers() (left []Left, err error) {
	own, err := b.from.Nodes[0].Do("ACL", "USERS")
	if err != nil || len(own.Elems) == 1 {
		return nil, err
	}
	for _, n := range b.to.Nodes {
		has, err := n.Do("ACL", "USERS")
		why := "create it at " + n.Addr
		if connect.Unavailable(err) {
			why = n.Addr + " does not list its users"
		} else if err != nil {
			return nil, err
		}
		for _, u := range own.Elems {
			if string(u.Text) != "default" &&
				!slices.ContainsFunc(has.Elems, func(v resp.Value) bool { return bytes.Equal(v.Text, u.Text) }) {
				left = append(left, Left{Reason: fmt.Sprintf("user %s (%s)", u.Text, why)})
			}
		}
	}
	return left, nil
}

// valkeyName finds Valkey's name for the object redis in the code of a library.
var valkeyName = regexp.MustCompile(`(^|[^\w.])server\.(p?call|register_function|error_reply|status_reply|log|setresp|sha1hex)\b`)

// copyLibraries gives each primary the libraries of the streamd. It deletes other libraries, unless
// only some keys were chosen.
func (b *Back) copyLibraries() ([]Left, error) {
	if b.earlier.begun() { // the first run has copied them, and the Redis may have newer ones
		return nil, nil
	}
	all, left, err := b.from.libraries()
	if err != nil {
		return nil, err
	}
	exact, release := len(left) == 0 && b.choice == Selection{}, b.redis.release
	for _, name := range all.names() {
		switch {
		case release.Major < 7:
			left = append(left, leftLibrary(name, "functions need Redis 7.0"))
		case !release.Valkey && valkeyName.MatchString(all[name]):
			left = append(left, leftLibrary(name, "Redis has no Lua object named 'server': use 'redis' in the code"))
		default:
			continue
		}
		all[name] = "" // the Redis keeps the code that it has
	}
	for _, n := range b.to.Nodes {
		own, err := askLibraries(n)
		if errors.Is(err, errUnlisted) {
			return append(left, Left{Reason: err.Error()}), nil
		}
		if err == nil && !b.dry {
			err = b.redis.write(n, libraryWrites(own, all, exact), false)
		}
		if err != nil {
			return nil, err
		}
	}
	return left, nil
}

// libraryWrites returns the commands that turn the libraries own into all. Deletions come first,
// because a function may have moved to another library.
func libraryWrites(own, all libraries, exact bool) (writes []redisCommand) {
	for _, name := range own.names() {
		if code, known := all[name]; code != "" && code != own[name] || !known && exact {
			writes = append(writes, redisCommand{"FUNCTION", "DELETE", name})
		}
	}
	for _, name := range all.names() {
		if code := all[name]; code != "" && code != own[name] {
			writes = append(writes, redisCommand{"FUNCTION", "LOAD", code})
		}
	}
	return writes
}

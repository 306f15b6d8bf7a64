package upload

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
)

// The errors have the form of replies that refuse one key.
const (
	ErrLost   resp.Error = "ERR the server has lost parts of the value: run the command again"
	errExists resp.Error = "BUSYKEY the key exists"
)

const (
	defaultTTL = 15 * time.Minute
	pieceBytes = 1 << 20
)

// Value is a large value that is being uploaded.
type Value struct {
	// Do sends a command. It returns an error reply as an error.
	Do   func(words ...string) (resp.Value, error)
	Name string        // name of the temporary key, in the slot of the real one
	TTL  time.Duration // time to live of the temporary key; 0: 15 minutes
	// Fresh says that no key has this name. Then a server without JOIN refuses the first part.
	Fresh bool
	// MayEmpty says that the key may vanish during the upload, because all its elements have
	// expired.
	MayEmpty bool

	renewed    time.Time // zero before the first part
	fixed      bool      // see FixDeadline
	deadlineMS int64
}

func milliseconds(ttl time.Duration) string {
	return fmt.Sprint(cmp.Or(ttl, defaultTTL).Milliseconds())
}

func (v *Value) ttlMS() string { return milliseconds(v.TTL) }

// Denied reports whether a server lacks a command, or does not allow it to this user.
func Denied(err error) bool {
	reply, _ := errors.AsType[resp.Error](err)
	return reply.Code() == "NOPERM" || strings.HasPrefix(string(reply), "ERR unknown command")
}

// FixDeadline gives the temporary key the value's own deadline (0: none) instead of TTL, for a user
// who may not change deadlines. Call it before the first part.
func (v *Value) FixDeadline(deadlineMS int64) {
	v.fixed = true
	v.deadlineMS = deadlineMS
}

// addFixed is Add after FixDeadline.
func (v *Value) addFixed(part []byte) error {
	words := []string{"RESTORE", v.Name, fmt.Sprint(v.deadlineMS), string(part), "ABSTTL", "JOIN"}
	if rdb.IsWhole(part) {
		words = append([]string{"XIMPORT"}, words[:4]...)
	} else if !v.Begun() {
		words[5] = "REPLACE"
	}
	v.renewed = time.Now()
	_, err := v.Do(words...)
	return err
}

// Begun reports whether the server has taken a part.
func (v *Value) Begun() bool { return !v.renewed.IsZero() }

// Add sends the next part.
func (v *Value) Add(part []byte) error {
	if v.fixed {
		return v.addFixed(part)
	}
	// If the key has vanished, a later part recreates it without a deadline. PEXPIRE with XX
	// detects that.
	words, condition := []string{"RESTORE", v.Name, "0", string(part), "JOIN"}, []string{"XX"}
	switch {
	case rdb.IsWhole(part):
		words, condition = append([]string{"XIMPORT"}, words[:4]...), nil
	case !v.Begun() && !v.Fresh:
		words[2], words[4] = v.ttlMS(), "REPLACE"
	case !v.Begun() || v.mayBeGone():
		words[2] = v.ttlMS()
	}
	if _, err := v.Do(words...); err != nil {
		return err
	}
	return v.Renew(condition...)
}

// Renew sends PEXPIRE for the temporary key. Further parts are added to that key.
func (v *Value) Renew(condition ...string) error {
	began := time.Now().Round(0) // the monotonic clock stands still while a machine sleeps
	reply, err := v.Do(append([]string{"PEXPIRE", v.Name, v.ttlMS()}, condition...)...)
	if (string(reply.Text) == "0" || v.MayEmpty) && !v.mayBeGone() {
		return ErrLost
	}
	v.renewed = began
	return err
}

// mayBeGone reports whether the key may have emptied, but cannot have expired.
func (v *Value) mayBeGone() bool {
	return v.MayEmpty && (!v.Begun() || time.Since(v.renewed) < cmp.Or(v.TTL, defaultTTL))
}

// Rename gives the complete value its key and its deadline; 0: none.
func (v *Value) Rename(key string, deadlineMS int64, replace bool) error {
	deadline, rename := []string{"PERSIST", v.Name}, "RENAMENX"
	if deadlineMS != 0 {
		deadline = []string{"PEXPIREAT", v.Name, fmt.Sprint(deadlineMS)}
	}
	if replace {
		rename = "RENAME"
	}
	expires := deadlineMS != 0
	if !v.fixed {
		set, err := v.Do(deadline...)
		if err != nil {
			return err
		}
		expires = expires && string(set.Text) == "1"
	}
	switch reply, err := v.Do(rename, v.Name, key); {
	case string(reply.Text) == "0":
		return errExists
	case !errors.Is(err, resp.ErrNoSuchKey):
		return err
	case expires, v.mayBeGone(): // the value itself has expired
		return nil
	}
	return ErrLost
}

// Place is Rename for a stream, with the options of XIMPORT PLACE. rest has everything except the
// entries, and is sent in a second temporary key.
func (v *Value) Place(key string, deadlineMS int64, restName string, rest []byte, options ...string) error {
	err := v.sendText(restName, rest)
	if err == nil {
		_, err = v.Do(append([]string{"XIMPORT", "PLACE", key, v.Name, restName, fmt.Sprint(deadlineMS)}, options...)...)
	}
	refusal, _ := errors.AsType[resp.Error](err)
	if slices.Contains([]string{"ERR", "WRONGTYPE", "BUSYKEY", "OOM", "NOPERM"}, refusal.Code()) {
		_, _ = v.Do("DEL", restName) // it expires otherwise
	}
	if v.deadlineMS != 0 && errors.Is(err, resp.ErrNoSuchKey) { // the value itself has expired
		return nil
	}
	return err
}

// sendText makes a temporary string. It prefers SETRANGE, which is safe to repeat. A user who was
// made for release 0.4.0 may have only SETEX and APPEND.
func (v *Value) sendText(name string, text []byte) error {
	_, err := v.Do("SET", name, "", "PX", v.ttlMS())
	if Denied(err) {
		_, err = v.Do("SETEX", name, fmt.Sprint(int64(cmp.Or(v.TTL, defaultTTL).Seconds())), "")
	}
	for at := 0; at < len(text) && err == nil; at += pieceBytes {
		piece := string(text[at:min(at+pieceBytes, len(text))])
		_, err = v.Do("SETRANGE", name, fmt.Sprint(at), piece)
		if Denied(err) {
			_, err = v.Do("APPEND", name, piece)
		}
	}
	return err
}

// Discard deletes the temporary key.
func (v *Value) Discard() error {
	_, err := v.Do("DEL", v.Name)
	return err
}

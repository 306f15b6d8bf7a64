// Package migrate moves keys to another server, as MIGRATE does. It copies each key there, and then
// deletes it here if it has not changed since. So no other client has to wait, however large the
// keys are, and no write is lost.
package migrate

import (
	"context"
	"crypto/sha1" // the hash function that scripts have
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
)

// Order is a MIGRATE to carry out.
type Order struct {
	Addr    string // HOST:PORT of the other server
	DB      int64  // database on the other server
	Timeout time.Duration
	Copy    bool     // keep the keys here
	Replace bool     // overwrite keys that exist on the other server
	Login   []string // a password, or a user and a password; nil: no login
	Keys    []string
}

// Source is the server that has the keys. Do runs a command with all permissions.
type Source interface {
	Do(ctx context.Context, args ...string) (resp.Value, error)
	// Large returns an image of the value at key, nil if it is small or missing. The data in the
	// image is known to be stored only after a later command on the key has been answered.
	Large(key string) Large
}

const (
	batchKeys  = 100     // most keys to send before the replies are read
	batchBytes = 4 << 20 // a batch ends with the key that reaches this many bytes
	maxTries   = 3       // most attempts to copy a key that keeps changing
)

// removeScript is a script that deletes the keys that have not changed since they were copied. For
// each key it returns 1 if it was deleted, 0 if it has changed, and -1 if it no longer exists.
const removeScript = `local results = {}
for i, key in ipairs(KEYS) do
  local now = redis.call('DUMP', key)
  if not now then
    results[i] = -1
  elseif redis.sha1hex(now) == ARGV[i] and redis.call('PEXPIRETIME', key) == tonumber(ARGV[#KEYS + i]) then
    results[i] = redis.call('DEL', key)
  else
    results[i] = 0
  end
end
return results`

// payload is a key in the form in which it is sent.
type payload struct {
	key, dump, ttl string
	deadline       string // as returned by PEXPIRETIME
	tries          int    // number of earlier copies, which are outdated
	whole          bool   // send in one piece: the other server does not accept parts
	denial         error  // its reply, if a missing permission is the cause of whole
}

// Run carries out the order. found reports whether any of the keys existed. If err is not nil, some
// keys may have been moved and others not.
func (o *Order) Run(ctx context.Context, source Source) (found bool, err error) {
	var to *target
	defer func() {
		if to != nil {
			to.close()
		}
	}()
	left := make([]payload, len(o.Keys))
	for i, key := range o.Keys {
		left[i].key = key
	}
	for len(left) > 0 {
		if large := o.large(source, &left[0]); large != nil {
			if to == nil {
				if to, err = dial(ctx, o); err != nil {
					return found, err
				}
			}
			there, again, err := o.moveLarge(ctx, source, to, large, left[0])
			found = found || there
			if err != nil {
				return found, err
			}
			left = append(again, left[1:]...)
			continue
		}
		var batch []payload
		if batch, left, err = o.nextBatch(ctx, source, left); err != nil {
			return found, err
		}
		if len(batch) == 0 {
			continue
		}
		found = true
		if to == nil {
			if to, err = dial(ctx, o); err != nil {
				return found, err
			}
		}
		copied, refused := to.restore(batch, o.Replace)
		if !o.Copy && len(copied) > 0 {
			again, err := o.removeCopied(ctx, source, to, copied)
			if err != nil {
				return found, errors.Join(refused, err)
			}
			left = append(again, left...)
		}
		if refused != nil {
			return found, refused
		}
	}
	return found, nil
}

// nextBatch dumps a batch of keys from the front of left. It stops before the first large value.
func (o *Order) nextBatch(ctx context.Context, source Source, left []payload) (batch, rest []payload, err error) {
	for size := 0; len(left) > 0 && len(batch) < batchKeys && size < batchBytes; left = left[1:] {
		p := left[0]
		if o.large(source, &p) != nil {
			break
		}
		dump, err := ask(ctx, source, "DUMP", p.key)
		if refusal, ok := errors.AsType[resp.Error](err); ok && p.denial != nil {
			return nil, nil, refusal + resp.Error("; a copy in parts was denied: "+p.denial.Error())
		}
		if err != nil {
			return nil, nil, err
		}
		deadline, err := ask(ctx, source, "PEXPIRETIME", p.key)
		if err != nil {
			return nil, nil, err
		}
		ms, _ := deadline.Int()
		if dump.IsNull() || ms == -2 { // the key does not exist, or no longer does
			continue
		}
		p.dump, p.ttl, p.deadline = string(dump.Text), "0", string(deadline.Text)
		if ms >= 0 {
			p.ttl = strconv.FormatInt(max(ms-time.Now().UnixMilli(), 1), 10)
		}
		batch, size = append(batch, p), size+len(p.dump)
	}
	return batch, left, nil
}

// removeCopied deletes the copied keys here. It returns the keys that have changed meanwhile and
// must be copied again.
func (o *Order) removeCopied(ctx context.Context, source Source, to *target, copied []payload) (again []payload, err error) {
	words := []string{"EVAL", removeScript, strconv.Itoa(len(copied))}
	for _, p := range copied {
		words = append(words, p.key)
	}
	for _, p := range copied {
		sum := sha1.Sum([]byte(p.dump))
		words = append(words, hex.EncodeToString(sum[:]))
	}
	for _, p := range copied {
		words = append(words, p.deadline)
	}
	reply, err := ask(ctx, source, words...)
	if err != nil {
		return nil, err
	}
	for i, p := range copied {
		result, _ := reply.Elems[i].Int()
		if again, err = p.removed(result, to, again); err != nil {
			return nil, err
		}
	}
	return again, nil
}

// removed handles the result of deleting a copied key from this server. result is 1 if the key was
// deleted, 0 if it has changed, and -1 if it no longer exists. removed adds the key to again if it
// must be copied again.
func (p *payload) removed(result int64, to *target, again []payload) ([]payload, error) {
	switch {
	case result > 0:
		return again, nil
	case result == 0 && p.tries+1 < maxTries:
		return append(again, payload{key: p.key, tries: p.tries + 1}), nil
	}
	// The key was deleted here in between, or keeps changing.
	if err := to.delete(p.key); err != nil {
		return nil, err
	}
	if result == 0 {
		return nil, resp.Error(fmt.Sprintf("ERR '%.256s' was written to each time it was copied, and stays here", p.key))
	}
	return again, nil
}

// ask runs a command on this server.
func ask(ctx context.Context, source Source, words ...string) (resp.Value, error) {
	v, err := source.Do(ctx, words...)
	if err == nil {
		err = v.Err()
	}
	return v, err
}

package migrate

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/migrate/upload"
)

// A large value is sent with package upload, under a temporary name. A script then renames it to
// its key, and sets its time to live.

// Large is an image of a large value.
type Large interface {
	// Payloads returns its parts in their order.
	Payloads() iter.Seq[[]byte]
	// Temporary returns a name for the incomplete value. The name is in the same slot as the key.
	Temporary() string
	// Remove deletes the key here. It returns 1 if that was done, 0 if the key has changed since
	// the image was made, and -1 if it no longer exists.
	Remove(ctx context.Context) (int64, error)
}

// partLife is how long an incomplete value stays on the other server without a new part.
const partLife = time.Minute

// errBusy is the reply if the key exists on the other server.
const errBusy resp.Error = "ERR Target instance replied with error: BUSYKEY Target key name already exists."

// errLost is the reply if the incomplete value has disappeared from the other server.
const errLost resp.Error = "IOERR the other server took so long for a part of the value that the others have expired"

// renameScript is a script that renames a complete value to its final key. ARGV[1] says whether it
// may replace an existing key. ARGV[2] is the time to live in ms, 0 for none.
const renameScript = `if ARGV[1] == '0' and redis.call('EXISTS', KEYS[2]) == 1 then
  redis.call('DEL', KEYS[1])
  return 0
end
if ARGV[2] == '0' then redis.call('PERSIST', KEYS[1]) else redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
redis.call('RENAME', KEYS[1], KEYS[2])
return 1`

// large returns an image of the value of p if it is to be sent in parts, else nil.
func (o *Order) large(source Source, p *payload) Large {
	if p.whole {
		return nil
	}
	return source.Large(p.key)
}

// moveLarge moves a large value. found reports whether the key exists. again holds the key if it
// must be copied once more.
func (o *Order) moveLarge(ctx context.Context, source Source, to *target, value Large, p payload) (found bool, again []payload, err error) {
	replace := o.Replace || p.tries > 0
	deadline, err := ask(ctx, source, "PEXPIRETIME", p.key)
	if err != nil {
		return false, nil, err
	}
	ms, _ := deadline.Int()
	if ms == -2 {
		return false, nil, nil
	}
	if !replace {
		if n, err := to.number("EXISTS", p.key); err != nil || n > 0 {
			return true, nil, errorOr(err, errBusy)
		}
	}
	name := value.Temporary()
	taken := false
	err = bundles.Catch(func() (err error) {
		taken, err = to.build(name, value.Payloads(), o.Timeout)
		if v, _ := value.(largeValue); v.stream != nil && !taken && err == nil {
			taken, err = to.buildStream(name, v, o.Timeout)
			if !taken && !broken(err) {
				p.denial = err
				return nil
			}
		}
		return err
	})
	var damage *bundles.DamageError
	switch {
	case errors.As(err, &damage):
		_ = to.delete(name) // it expires otherwise
		return true, nil, resp.Error(fmt.Sprintf("DAMAGED entries of '%s' cannot be read from %s", p.key, damage.File)).Safe()
	case err != nil:
		return true, nil, err
	case !taken:
		p.whole = true
		return true, []payload{p}, nil
	}
	ttl := int64(0)
	if ms >= 0 {
		ttl = max(ms-time.Now().UnixMilli(), 1)
	}
	flag := "0"
	if replace {
		flag = "1"
	}
	if n, err := to.number("EVAL", renameScript, "2", name, p.key, flag, strconv.FormatInt(ttl, 10)); err != nil || n == 0 {
		return true, nil, errorOr(err, errBusy)
	}
	if o.Copy {
		return true, nil, nil
	}
	result, err := value.Remove(ctx)
	if err == nil {
		again, err = p.removed(result, to, nil)
	}
	return true, again, err
}

func errorOr(err, other error) error {
	if err != nil {
		return err
	}
	return other
}

// build sends the parts of a value. taken is false if the other server refuses the first one,
// because it does not know JOIN.
func (t *target) build(name string, parts iter.Seq[[]byte], timeout time.Duration) (taken bool, err error) {
	value := upload.Value{Do: t.do, Name: name, TTL: partLife + 2*timeout, Fresh: true}
	for part := range parts {
		switch err := value.Add(part); {
		case err == nil:
		case value.Begun(), broken(err), err == upload.ErrLost:
			return true, t.discardAfter(err, name)
		default:
			return false, nil
		}
	}
	return value.Begun(), nil
}

// discardAfter deletes an incomplete value if its upload has failed, and returns the reply for err.
func (t *target) discardAfter(err error, name string) error {
	if err != nil && !broken(err) {
		_ = t.delete(name) // it expires otherwise
	}
	if err == upload.ErrLost {
		return errLost
	}
	return err
}

func (t *target) do(words ...string) (resp.Value, error) {
	if err := t.send(words); err != nil {
		return resp.Value{}, err
	}
	return t.answer()
}

// number runs a command that answers with a number.
func (t *target) number(words ...string) (int64, error) {
	v, err := t.do(words...)
	n, _ := v.Int()
	return n, err
}

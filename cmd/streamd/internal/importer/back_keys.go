package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// copyAll copies all keys. It deletes extra keys first, to make room. It does so again at the end,
// because SCAN hides a key that expires meanwhile, before that counts as a change.
func (b *Back) copyAll(ctx context.Context) error {
	sweep := func(note func(string)) error {
		return b.walk(ctx, b.to, b.choice.source, func(db, other int, keys [][]byte) error { return b.deleteExtra(db, other, keys, note) })
	}
	if err := sweep(func(string) {}); err != nil {
		return err
	}
	if err := b.walk(ctx, b.from, b.choice.target, b.copyKeys); err != nil {
		return err
	}
	return sweep(b.note)
}

// keepChosen drops the changed keys that are not in the selection, and counts the others.
func (b *Back) keepChosen(changed map[int][][]byte) (count int64) {
	for db, keys := range changed {
		_, chosen := b.choice.target(db)
		changed[db] = slices.DeleteFunc(keys, func(key []byte) bool { return !chosen || !b.choice.matches(key) })
		count += int64(len(changed[db]))
	}
	return count
}

// copyChanged copies chosen keys again.
func (b *Back) copyChanged(db int, keys [][]byte) error {
	other, _ := b.choice.target(db)
	for some := range slices.Chunk(keys, keysAtOnce) {
		if err := b.copyKeys(db, other, some); err != nil {
			return err
		}
	}
	return nil
}

// copyKeys makes keys of the Redis's database other equal to those of the streamd's database db.
func (b *Back) copyKeys(db, other int, keys [][]byte) error {
	keys, err := b.earlier.remaining(db, other, keys)
	if err != nil {
		return err
	}
	for len(keys) > 0 {
		if err := b.source.poll(); err != nil {
			return err
		}
		n, err := b.from.fitting(db, keys)
		if err != nil {
			return err
		}
		if err := b.copyBatch(db, other, keys[:n]); err != nil {
			return err
		}
		b.compared.Add(int64(n))
		keys = keys[n:]
	}
	return nil
}

func (b *Back) copyBatch(db, other int, keys [][]byte) error {
	images, err := b.from.images(db, keys)
	if err != nil {
		return err
	}
	lost, err := b.from.askEach(db, keys, "HANDBACK", "LOSSES")
	if err != nil {
		return err
	}
	noDatabase, err := b.to.lacks(other)
	if err != nil {
		return err
	}
	var writes []redisCommand
	for i, key := range keys {
		copied, losses, err := b.convert(db, key, images[i])
		if err != nil {
			return err
		}
		for _, text := range lost[i].Elems {
			losses = append(losses, string(text.Text))
		}
		switch {
		case copied.payload == nil:
			writes = append(writes, redisCommand{"UNLINK", string(key)})
		case noDatabase != "":
			losses = []string{fmt.Sprintf("the whole key: %s has no database %d", b.redis.name(), other)}
		case b.dry:
		case copied.large != nil:
			if err := b.redis.sendLarge(other, key, copied, b.source.poll); err != nil {
				return fmt.Errorf("copy %s: %w", resp.Quote(key), err)
			}
		default:
			writes = append(writes, redisCommand{
				"RESTORE", string(key), strconv.FormatInt(copied.deadlineMS, 10), string(copied.payload), "REPLACE", "ABSTTL",
			})
		}
		b.noteLosses(dbKey{db, string(key)}, losses)
	}
	if b.dry || noDatabase != "" {
		return nil
	}
	return b.redis.writeKeys(other, writes)
}

// convert returns the image of a key in the form that the Redis takes, and names what it lacks.
func (b *Back) convert(db int, key []byte, i image) (_ image, losses []string, err error) {
	if i.large != nil {
		return b.convertLarge(db, key, i)
	}
	if connect.HasDelayed.In(i.refused) {
		without, err := b.from.dump(db, [][]byte{key}, "HANDBACK", "DUMP")
		if err != nil {
			return i, nil, err
		}
		i = without[0]
	}
	tooLong := errors.Is(i.refused, resp.ErrStringTooLong)
	if i.refused != nil && !tooLong {
		return i, nil, fmt.Errorf("%s: DUMP %s: %w", b.from.Of(key).Addr, resp.Quote(key), i.refused)
	}
	if i.payload != nil {
		if i.payload, losses, err = b.redis.release.Convert(i.payload); err != nil {
			return i, nil, fmt.Errorf("convert %s: %w", resp.Quote(key), err)
		}
	}
	if tooLong || len(i.payload) > b.redis.longest {
		return image{}, []string{fmt.Sprintf("the whole key: it has more than the %d bytes that one RESTORE takes", b.redis.longest)}, nil
	}
	return i, losses, nil
}

// convertLarge is convert for a large stream. It returns one payload if the Redis denies the
// commands for parts.
func (b *Back) convertLarge(db int, key []byte, i image) (image, []string, error) {
	denial := b.probeParts(key)
	if denial == nil {
		rest, losses, err := b.convert(db, key, image{payload: i.payload})
		if rest.payload == nil {
			return rest, losses, err
		}
		return i, losses, err
	}
	if !isDenied(denial) {
		return i, nil, denial
	}
	i, err := i.joined(b.source.poll)
	if err != nil && !errors.Is(err, resp.ErrStringTooLong) {
		return i, nil, fmt.Errorf("read %s: %w", resp.Quote(key), err)
	}
	i.refused = err
	i, losses, err := b.convert(db, key, i)
	if i.payload == nil {
		losses = append(losses, denial.Error())
	}
	return i, losses, err
}

// probeParts is redisWriter.probeParts, whose commands must not count as writes of other clients.
func (b *Back) probeParts(key []byte) (err error) {
	if err := b.checkUndisturbed(); err != nil {
		return err
	}
	denial := b.redis.probeParts(key)
	b.redis.before, err = b.redis.counters()
	return cmp.Or(err, denial)
}

// deleteExtra deletes those keys of the Redis's database db that the streamd lacks. It keeps keys
// that cannot have been on the streamd, because the Redis has the only copy of them.
func (b *Back) deleteExtra(db, other int, keys [][]byte, note func(string)) error {
	if err := b.source.poll(); err != nil {
		return err
	}
	if reason, err := b.from.lacks(other); err != nil {
		return err
	} else if reason != "" {
		note(fmt.Sprintf("kept: %d keys in database %d, which %s does not have", len(keys), db, b.from.Nodes[0].Addr))
		return nil
	}
	found, err := b.from.have(other, keys)
	if err != nil || !slices.Contains(found, false) {
		return err
	}
	types, err := b.to.askEach(db, keys, "TYPE")
	if err != nil {
		return err
	}
	var writes []redisCommand
	for i, key := range keys {
		switch kind := string(types[i].Text); {
		case found[i], b.earlier.owns(db, key):
		case slices.Contains([]string{"none", "string", "list", "set", "zset", "hash", "stream"}, kind):
			writes = append(writes, redisCommand{"UNLINK", string(key)})
		default:
			note(fmt.Sprintf("kept: %s in database %d, because streamd lacks the type %s", resp.Quote(key), db, kind))
		}
	}
	return b.redis.writeKeys(db, writes)
}

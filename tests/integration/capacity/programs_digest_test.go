package capacity

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
)

func (r *programRun) hasStreams() (found bool, err error) {
	for cursor := ""; cursor != "0" && !found; {
		page, err := r.must("SCAN", cmp.Or(cursor, "0"), "TYPE", "stream", "COUNT", "1000")
		if err != nil {
			return false, err
		}
		cursor = string(page.Elems[0].Text)
		found = len(page.Elems[1].Elems) > 0
	}
	return found, nil
}

// digestByKey is a digest that stays the same while entries move to disk. A stream counts by its
// length and its last id.
func (r *programRun) digestByKey() (string, error) {
	var sum uint32
	for _, kind := range []string{"string", "list", "hash", "set", "zset", "stream"} {
		for cursor := ""; cursor != "0"; {
			page, err := r.must("SCAN", cmp.Or(cursor, "0"), "TYPE", kind, "COUNT", "1000")
			if err != nil {
				return "", err
			}
			cursor = string(page.Elems[0].Text)
			var keys []string
			for _, key := range page.Elems[1].Elems {
				keys = append(keys, string(key.Text))
			}
			values, err := r.describe(kind, keys)
			if err != nil {
				return "", err
			}
			for i, value := range values {
				sum += crc32.ChecksumIEEE([]byte(keys[i] + value))
			}
		}
	}
	return fmt.Sprint(sum), nil
}

// describe returns a text for each key that changes with its value.
func (r *programRun) describe(kind string, keys []string) (values []string, err error) {
	if kind != "stream" {
		digests, err := r.must(slices.Concat([]string{"DEBUG", "DIGEST-VALUE"}, keys)...)
		for _, digest := range digests.Elems {
			values = append(values, string(digest.Text))
		}
		return values, err
	}
	for _, key := range keys {
		info, err := r.must("XINFO", "STREAM", key)
		if err != nil {
			return nil, err
		}
		var figures strings.Builder
		for pair := range slices.Chunk(info.Elems, 2) {
			if name := string(pair[0].Text); name == "length" || name == "last-generated-id" {
				figures.WriteString(pair[1].String())
			}
		}
		values = append(values, figures.String())
	}
	return values, nil
}

package history

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
)

// jobStore is the part of store with other types than streams.
type jobStore struct {
	elements map[string][]Element // elements by key, in the order of the key's type
	hashes   map[string]map[string]string
}

func isJob(command string) bool {
	switch command[0] {
	case 'L', 'R', 'B', 'S', 'Z', 'H':
		return true
	}
	return false
}

func elementsReply(elements []Element, scores bool) resp.Value {
	v := array()
	for _, e := range elements {
		v.Elems = append(v.Elems, bulk(e.Value))
		if scores {
			v.Elems = append(v.Elems, bulk(num(e.Score)))
		}
	}
	return v
}

func (s *store) job(a []string, ms int64) resp.Value {
	key := a[1]
	list := s.elements[key]
	switch a[0] {
	case "LPUSH":
		s.elements[key] = slices.Insert(slices.Clone(list), 0, Element{Value: a[2]})
		return integerReply(int64(len(list) + 1))
	case "RPUSH", "SADD":
		s.elements[key] = append(list, Element{Value: a[2]})
		if s.bug == "pushed twice" && s.calls%50 == 0 {
			s.elements[key] = append(s.elements[key], Element{Value: a[2]})
		}
		if a[0] == "SADD" {
			return integerReply(1)
		}
		return integerReply(int64(len(list) + 1))
	case "ZADD":
		score, _ := strconv.ParseInt(a[2], 10, 64)
		s.elements[key] = append(list, Element{a[3], score})
		slices.SortFunc(s.elements[key], func(a, b Element) int {
			return cmp.Or(cmp.Compare(a.Score, b.Score), cmp.Compare(a.Value, b.Value))
		})
		return integerReply(1)
	case "LREM", "ZREM":
		at := slices.IndexFunc(list, func(e Element) bool { return e.Value == a[len(a)-1] })
		if at < 0 {
			return integerReply(0)
		}
		s.elements[key] = slices.Delete(list, at, at+1)
		return integerReply(1)
	case "LRANGE", "SMEMBERS":
		return elementsReply(list, false)
	case "ZREVRANGEBYSCORE":
		list = slices.Clone(list)
		slices.Reverse(list)
		return elementsReply(list, true)
	case "ZRANGEBYSCORE":
		if limit, _ := strconv.Atoi(a[len(a)-1]); limit >= 0 {
			list = list[:min(len(list), limit)]
		}
		return elementsReply(list, true)
	case "HSET", "HGET", "HDEL", "HINCRBY":
		return s.hash(a)
	case "BLPOP", "BRPOP", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP":
		return s.popOfFirst(a)
	}
	return s.pop(a, list, ms)
}

func (s *store) pop(a []string, list []Element, ms int64) resp.Value {
	if len(list) == 0 {
		if a[0] == "ZPOPMIN" {
			return array()
		}
		return null()
	}
	at := 0
	if a[0] == "SPOP" {
		at = int(ms) % len(list)
	}
	e := list[at]
	if s.bug != "popped twice" || s.calls%50 != 0 {
		s.elements[a[1]] = slices.Delete(slices.Clone(list), at, at+1)
	}
	switch a[0] {
	case "ZPOPMIN":
		return elementsReply([]Element{e}, true)
	case "LMOVE", "BLMOVE":
		s.elements[a[2]] = append(s.elements[a[2]], e)
	}
	return bulk(e.Value)
}

func (s *store) hash(a []string) resp.Value {
	h := s.hashes[a[1]]
	if h == nil {
		h = map[string]string{}
		s.hashes[a[1]] = h
	}
	old, ok := h[a[2]]
	switch {
	case a[0] == "HINCRBY":
		n, _ := strconv.ParseInt(old, 10, 64)
		if s.bug != "not counted" || s.calls%50 != 0 {
			h[a[2]] = num(n + 1)
		}
		return integerReply(n + 1)
	case a[0] == "HSET":
		h[a[2]] = a[3]
		ok = !ok
	case a[0] == "HDEL":
		delete(h, a[2])
	case ok:
		return bulk(old)
	default:
		return null()
	}
	if ok {
		return integerReply(1)
	}
	return integerReply(0)
}

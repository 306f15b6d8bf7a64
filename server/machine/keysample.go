package machine

// SampledKey stands for Weight keys of about its size.
type SampledKey struct {
	Key          string
	Type         ValueType
	Expires      bool
	SizeBytes    int64
	DelayedBytes int64 // the part of SizeBytes that delayed entries take
	Jobs         int64 // elements of a list, or entries of a stream times its groups
	Weight       float64
}

// loneShare says that a key with more than 1/loneShare of its database stands only for itself.
const loneShare = 20

// SampleKeys visits about count packed keys of a database, and as many others. Large keys are never
// packed, so many small ones do not hide them. visit must not change the keyspace.
func SampleKeys(m *Machine, db, count int, visit func(SampledKey)) {
	d := m.dbs[db]
	d.keys.sample(count, func(b *bucket) int { return len(b.packed) }, func(b *bucket, weight float64) {
		for i := range b.packed {
			p := &b.packed[i]
			visit(SampledKey{Key: p.key(), Type: p.kind(), Expires: p.deadlineMS() != 0, SizeBytes: p.sizeBytes(), Weight: weight})
		}
	})
	d.keys.sample(count, func(b *bucket) int { return len(b.entries) }, func(b *bucket, weight float64) {
		for _, e := range b.entries {
			o := e.o
			k := SampledKey{Key: o.key, Type: o.kind, Expires: o.deadlineMS != 0, SizeBytes: o.counted, Weight: weight}
			switch o.kind {
			case TypeStream:
				k.DelayedBytes = o.Stream.DelayedBytes()
				k.Jobs = o.Stream.Len() * int64(o.Groups.Len())
			case TypeList:
				k.Jobs = int64(o.Items.Len())
			}
			if o.counted > d.bytes/loneShare {
				k.Weight = 1
			}
			visit(k)
		}
	})
}

// sample visits the first buckets, until their sizes add up to count. weight is the inverse of the
// share of all hashes that these buckets cover.
func (t *table) sample(count int, size func(*bucket) int, visit func(b *bucket, weight float64)) {
	var buckets []*bucket
	weight := 1.0
	for cursor := uint64(0); ; {
		b := t.bucket(cursor)
		buckets = append(buckets, b)
		count -= max(size(b), 1)
		cursor = b.after(cursor)
		if cursor == 0 {
			break
		}
		if count <= 0 {
			weight = (1 << 64) / float64(cursor)
			break
		}
	}
	for _, b := range buckets {
		visit(b, weight)
	}
}

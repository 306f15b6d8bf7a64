package machine

// NewestLevel is the highest level that decides which ops are logged.
const NewestLevel = 8

// Level returns the feature level (docs/internals/format/cluster.md) that a program needs to
// understand op. Up to 8, level n introduced op version n.
// Level may be called before the op's deadline is made absolute.
func (op *Op) Level() int {
	flags := op.Flags
	op.Flags &^= Relative
	r := &opRules[op.Kind]
	level := int(r.version(op, op.present()&uint64(r.fields|hasFlags)))
	op.Flags = flags
	if r.needs != nil {
		level = max(level, r.needs(op))
	}
	return level
}

// Improved reports whether op uses the behaviour that a later feature level introduced, and that
// flag stands for. It sets the flag if all nodes know that level. An op logged by an earlier
// release keeps its old behaviour, and so does an op that some node would read without knowing the
// flag.
func (op *Op) Improved(flag Flags, level int) bool {
	if op.Known >= level {
		op.Flags |= flag
	}
	return op.Flags&flag != 0
}

// UseLevel4 marks op as having the effects of feature level 4, if all nodes know that level. It
// reports whether op has the mark. Apply calls it only where the effects differ, so that release
// 0.3.0 can read all other ops.
func (op *Op) UseLevel4() bool { return op.Improved(Corrected, 4) }

// MayCorrect reports what UseLevel4 would, but does not mark op.
func (op *Op) MayCorrect() bool { return op.Known >= 4 || op.Flags&Corrected != 0 }

// UseLevel5 is UseLevel4 for feature level 5.
func (op *Op) UseLevel5() bool { return op.Improved(Corrected5, 5) }

// UseLevel6 is UseLevel4 for feature level 6.
func (op *Op) UseLevel6() bool { return op.Improved(Corrected6, 6) }

// UseLevel7 is UseLevel4 for feature level 7.
func (op *Op) UseLevel7() bool { return op.Improved(Corrected7, 7) }

// Corrects is the released name of UseLevel4, by which package groups calls it.
func (op *Op) Corrects() bool { return op.UseLevel4() }

// Corrects5 is the released name of UseLevel5, by which package groups calls it.
func (op *Op) Corrects5() bool { return op.UseLevel5() }

package machine

// NewestLevel is the highest level that an op can need.
const NewestLevel = newestVersion

// Level returns the feature level (docs/internals/format/cluster.md) that a program needs to
// understand op. Level n introduced op version n. Level may be called before the op's deadline is
// made absolute.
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

// Corrects reports whether op has the corrected effect of feature level 4, and marks op if so.
// Apply asks only where the effects differ, so that release 0.3.0 can read all other ops.
func (op *Op) Corrects() bool { return op.Improved(Corrected, 4) }

// MayCorrect reports what Corrects would, but does not mark op.
func (op *Op) MayCorrect() bool { return op.Known >= 4 || op.Flags&Corrected != 0 }

// Corrects5 is Corrects for feature level 5.
func (op *Op) Corrects5() bool { return op.Improved(Corrected5, 5) }

// UseLevel6 marks op as having the effects of feature level 6, if all nodes know that level. It
// reports whether op has the mark.
func (op *Op) UseLevel6() bool { return op.Improved(Corrected6, 6) }

package machine

// NewestLevel is the highest level that an op can need.
const NewestLevel = newestVersion

// Level returns the feature level (docs/internals/format/cluster.md) of the programs that
// understand op: each level brought the version of its number. An op can be asked before its
// deadline is made absolute.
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

// Improved reports whether op is to do what a later feature level has made better, which the flag
// stands for. An op that a release before has logged does what it did there, and so does one that
// some node of the cluster would read without knowing the flag.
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

package machine

// ClockMS returns the time from which durations are counted. It equals AtMS, except in ops that
// make ids, because the clock may be behind the latest id.
func (op *Op) ClockMS() int64 {
	if op.Kind.Has(MakesIDs) {
		return op.AtMS - op.N[StampAheadMS]
	}
	return op.AtMS
}

// DeadlineMS returns the deadline that op sets for a key, fields or members, 0 if it sets none.
func (op *Op) DeadlineMS() int64 {
	switch op.Kind {
	case Set, GetEx, MSet, IncrEx, ExpireAt, Restore:
		return op.N[DeadlineMS]
	case HashSet, HashExpire, SAddEx, SExpire:
		if op.Flags&ElementsAt != 0 {
			return op.N[DeadlineMS]
		}
	}
	return 0
}

// Stamp sets the time of op. stampMS becomes part of its ids, and nowMS is the reading of the
// clock. Nodes of 0.2.0 know only stampMS.
func (op *Op) Stamp(stampMS, nowMS int64, level int) {
	op.AtMS, op.Known = stampMS, level
	if op.Kind.Has(MakesIDs) {
		op.N[StampAheadMS] = 0
		if level >= 3 {
			op.N[StampAheadMS] = stampMS - nowMS
		}
	}
}

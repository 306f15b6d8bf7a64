package machine

// An op in the log has two text fields besides the key, called group and consumer. Kinds that are
// not about a consumer group store other texts there. These methods name those texts.

// Destination returns the second key of an op, which it writes to: in Rename, Copy, Sort, XRedrive,
// XTotalSet, ZRangeStore, GeoSearchStore, and the kinds that move elements.
func (op *Logged) Destination() []byte { return op.Group }

// SetDestination sets what Destination returns.
func (op *Logged) SetDestination(key []byte) { op.Group = key }

// Producer returns the producer of an XAdd or XAckAdd with IDMP or IDMPAUTO, or of an XIdmpRecord.
func (op *Logged) Producer() []byte { return op.Group }

// SetProducer sets what Producer returns.
func (op *Logged) SetProducer(name []byte) { op.Group = name }

// IdempotentID returns the id that Producer has given its entry; empty with IDMPAUTO.
func (op *Logged) IdempotentID() []byte { return op.Consumer }

// SetIdempotentID sets what IdempotentID returns.
func (op *Logged) SetIdempotentID(id []byte) { op.Consumer = id }

// Failure returns the ERROR of an XNack.
func (op *Logged) Failure() []byte { return op.Consumer }

// SetFailure sets what Failure returns.
func (op *Logged) SetFailure(text []byte) { op.Consumer = text }

// Cron returns the CRON of an XScheduleSet; empty with EVERY.
func (op *Logged) Cron() []byte { return op.Group }

// SetCron sets what Cron returns.
func (op *Logged) SetCron(rule []byte) { op.Group = rule }

// TimeZone returns the TZ of an XScheduleSet; empty if it is not given.
func (op *Logged) TimeZone() []byte { return op.Consumer }

// SetTimeZone sets what TimeZone returns.
func (op *Logged) SetTimeZone(name []byte) { op.Consumer = name }

// SortBy returns the pattern after BY of a Sort or SortRO; empty if there is none to sort by.
func (op *Logged) SortBy() []byte { return op.Consumer }

// SetSortBy sets what SortBy returns.
func (op *Logged) SetSortBy(pattern []byte) { op.Consumer = pattern }

// SourceAddr returns the Source.Addr of a Follow.
func (op *Logged) SourceAddr() []byte { return op.Group }

// SetSourceAddr sets what SourceAddr returns.
func (op *Logged) SetSourceAddr(addr []byte) { op.Group = addr }

// SourceID returns the Source.ID of a Follow.
func (op *Logged) SourceID() []byte { return op.Consumer }

// SetSourceID sets what SourceID returns.
func (op *Logged) SetSourceID(id []byte) { op.Consumer = id }

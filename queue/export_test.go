package queue

import "time"

// Age makes the worker believe that a handler began so much earlier.
func Age(m *Message, by time.Duration) { m.delivery.longAt.Add(-int64(by)) }

package queue

import (
	"errors"
	"slices"
)

// doubtError is the error of a request that a server may have carried out, or that no server took
// in time. Its text says which.
type doubtError struct {
	error
	mayExist bool
	verdict  string
}

func (e *doubtError) Error() string { return e.error.Error() + "; " + e.verdict }
func (e *doubtError) Unwrap() error { return e.error }

// verdicts has the last words of a doubtError.
type verdicts struct{ maybe, no string }

var (
	addVerdicts   = verdicts{"the job may have been added", "nothing was added"}
	writeVerdicts = verdicts{"it may have been done", "nothing was done"}
)

// explain adds a verdict to err. A read has none.
func (v verdicts) explain(err error, mayExist bool) error {
	switch {
	case v == verdicts{}:
		return err
	case mayExist:
		return &doubtError{err, true, v.maybe}
	}
	return &doubtError{err, false, v.no}
}

// MayExist reports whether the call that returned err may have added its message, or done its other
// write, all the same. If not, the command has had no effect and will have none. For
// [Queue.AddMany] the answer is about the messages without an id.
//
// It is true if a command was sent and got no answer, or INDOUBT. It is also true if go-redis
// repeated a sent command by itself, because go-redis does not tell why.
func MayExist(err error) bool {
	if doubt, ok := err.(*doubtError); ok && doubt.mayExist { //nolint:errorlint // errors.As stops at the first
		return true
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return slices.ContainsFunc(joined.Unwrap(), MayExist)
	}
	return err != nil && MayExist(errors.Unwrap(err))
}

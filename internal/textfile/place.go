package textfile

// PlaceError adds a place to an error, and keeps its text. The text may quote a password, whereas
// anybody may see the place.
type PlaceError struct {
	Place string // such as "streamd.conf:7"
	Err   error
}

func (e *PlaceError) Error() string { return e.Err.Error() }
func (e *PlaceError) Unwrap() error { return e.Err }

package policy

// Warning says that a setting probably does something else than its author wants.
type Warning struct {
	About string // name of the option, or of the total or schedule
	Text  string // can be read without About
}

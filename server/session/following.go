package session

// Following says how far this server is with copying another one, its source.
type Following struct {
	Host, Port string
	State      string // in the words of ROLE: connecting, sync, connected
	Trouble    string // why there is no link, "" if that is unknown or there is one
	ID         string // replication id of the source, "" while it is unknown
	Offset     int64  // of the last byte of the source that is stored here
	Received   int64  // of the last byte that has come
	Left       int64  // how much could not be copied
	BehindMS   int64  // for how long the oldest byte that is not stored has waited
	Shards     []int  // the shards that are led here and follow, by their places in the Topology
	HeardMS    int64  // for how long the source has been silent, -1 without a link
	LostMS     int64  // for how long there has been no link

	Loading                 bool // a snapshot is being taken
	LoadedBytes, TotalBytes int64
}

// Up reports whether changes of the source arrive.
func (f *Following) Up() bool { return f.State == "connected" }

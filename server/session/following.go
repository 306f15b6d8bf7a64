package session

// Following describes this server's progress in copying another server, its source.
type Following struct {
	Host, Port string
	State      string // in the words of ROLE: connecting, sync, connected
	Trouble    string // why the link is down; "" if it is up or the reason is unknown
	ID         string // replication id of the source, "" while it is unknown
	Offset     int64  // replication offset of the last byte that is stored here
	Received   int64  // replication offset of the last byte received
	Left       int64  // number of items, such as keys and commands, that could not be copied
	BehindMS   int64  // age of the oldest byte that was received but is not stored yet
	Shards     []int  // Topology indexes of the shards that are led here and copy the source
	HeardMS    int64  // for how long the source has been silent, -1 without a link
	LostMS     int64  // for how long there has been no link

	Loading                 bool // the source's snapshot is not fully loaded yet
	LoadedBytes, TotalBytes int64

	Unusable  int64    // how many of Left are damaged or belong to modules
	LeftNames []string // some items of Left
}

// Up reports whether changes of the source arrive.
func (f *Following) Up() bool { return f.State == "connected" }

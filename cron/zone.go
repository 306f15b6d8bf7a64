package cron

import (
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // containers often have no time zones
)

// Zone is a time zone.
type Zone = time.Location

// zones has the zones that were loaded, by name.
var zones sync.Map

// LoadZone returns a time zone of the IANA database, such as Europe/Berlin. The empty name is UTC.
// The machine's own zone has no name here, because it differs between nodes.
func LoadZone(name string) (zone *Zone, ok bool) {
	if loaded, ok := zones.Load(name); ok {
		return loaded.(*time.Location), true
	}
	for part := range strings.SplitSeq(name, "/") {
		// Files of the system that are no zones, such as localtime, begin with a small letter.
		if name != "" && (part == "" || part[0] < 'A' || part[0] > 'Z' || part == "Local") {
			return nil, false
		}
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, false
	}
	zones.Store(name, zone)
	return zone, true
}

package cron

import (
	"regexp"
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

// oddWords are the words in zone names that are not simply capitalized.
var oddWords = strings.Fields(`of es au US GB NZ UTC UCT GMT GMT0 ACT LHI NSW McMurdo DumontDUrville
	ComodRivadavia DeNoronha EasterIsland BajaNorte BajaSur IN`)

var zoneWord = regexp.MustCompile(`[A-Za-z0-9]+`)

// ZoneName returns the name that LoadZone takes for a zone in any mix of small and capital letters.
func ZoneName(given string) (name string, ok bool) {
	const maxBytes = 128
	if len(given) > maxBytes {
		return "", false
	}
	if strings.EqualFold(given, "Z") {
		return "UTC", true
	}
	usual := zoneWord.ReplaceAllStringFunc(given, func(word string) string {
		for _, odd := range oddWords {
			if strings.EqualFold(odd, word) {
				return odd
			}
		}
		return strings.ToUpper(word[:1]) + strings.ToLower(word[1:])
	})
	for _, name := range [...]string{given, usual, strings.ToUpper(given)} {
		if _, ok := LoadZone(name); ok {
			return name, true
		}
	}
	return "", false
}

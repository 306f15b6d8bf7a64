package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// geoRows are the GEO commands, whose locations are members of sorted sets.
func geoRows() []Spec {
	const unit = "<M | KM | FT | MI>"
	const with = " [WITHCOORD] [WITHDIST] [WITHHASH]"
	const few, order = " [COUNT count [ANY]]", " [ASC | DESC]"
	const shape = "<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius " + unit + " | BYBOX width height " + unit + ">"
	const store = " [STORE destination | STOREDIST destination]"
	read := keyAt(1, KeyRO|KeyAccess)
	rows := []Spec{
		{
			Name:       "geoadd",
			Arity:      -5,
			Flags:      Write | DenyOOM,
			Since:      "3.2.0",
			Keys:       keyAt(1, KeyRW|KeyUpdate),
			Args:       "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
			Summary:    "Adds places, or moves those that are there.",
			Complexity: "O(M*log(N)) for M members added to N",
			Parse:      parseGeoAdd,
		},
		{
			Name:       "geodist",
			Arity:      -4,
			Flags:      ReadOnly,
			Since:      "3.2.0",
			Keys:       read,
			Args:       "key member1 member2 [M | KM | FT | MI]",
			Summary:    "Tells the distance of two places.",
			Complexity: "O(1)",
			Parse:      parseGeoDist,
		},
		{
			Name:       "geohash",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "3.2.0",
			Keys:       read,
			Args:       "key [member [member ...]]",
			Summary:    "Tells the geohash of places, as other programs write it.",
			Complexity: "O(N) for N members",
			Parse:      itemsParser(machine.GeoHash, 0),
		},
		{
			Name:       "geopos",
			Arity:      -2,
			Flags:      ReadOnly,
			Since:      "3.2.0",
			Keys:       read,
			Args:       "key [member [member ...]]",
			Summary:    "Tells the longitude and latitude of places.",
			Complexity: "O(N) for N members",
			Parse:      itemsParser(machine.GeoPos, 0),
		},
		{
			Name:    "geosearch",
			Arity:   -7,
			Flags:   ReadOnly,
			Since:   "6.2.0",
			Keys:    read,
			Args:    "key " + shape + order + few + with,
			Summary: "Finds the places in a circle or box.",
			Parse:   searchForm{options: 2}.parse,
		},
		{
			Name:    "geosearchstore",
			Arity:   -8,
			Flags:   Write | DenyOOM,
			Since:   "6.2.0",
			Keys:    append(keyAt(1, KeyOW|KeyUpdate), keyAt(2, KeyRO|KeyAccess)...),
			Args:    "destination source " + shape + order + few + " [STOREDIST]",
			Summary: "Stores what GEOSEARCH finds, in place of what the destination had.",
			Parse:   searchForm{options: 3, stores: true}.parse,
		},
		{
			Name:    "georadius",
			Arity:   -6,
			Flags:   Write | DenyOOM | MovableKeys,
			Since:   "3.2.0",
			Keys:    radiusKeys(6),
			Args:    "key longitude latitude radius " + unit + with + few + order + store,
			Summary: "Finds the places in a circle, and can store them. GEOSEARCH has replaced it.",
			Parse:   searchForm{options: 6, centre: readRadius, mayStore: true}.parse,
		},
		{
			Name:    "georadius_ro",
			Arity:   -6,
			Flags:   ReadOnly,
			Since:   "3.2.10",
			Keys:    read,
			Args:    "key longitude latitude radius " + unit + with + few + order,
			Summary: "Does what GEORADIUS does, without STORE.",
			Parse:   searchForm{options: 6, centre: readRadius}.parse,
		},
		{
			Name:    "georadiusbymember",
			Arity:   -5,
			Flags:   Write | DenyOOM | MovableKeys,
			Since:   "3.2.0",
			Keys:    radiusKeys(5),
			Args:    "key member radius " + unit + with + few + order + store,
			Summary: "Finds the places around another one, and can store them. GEOSEARCH has replaced it.",
			Parse:   searchForm{options: 5, centre: readMemberRadius, mayStore: true}.parse,
		},
		{
			Name:    "georadiusbymember_ro",
			Arity:   -5,
			Flags:   ReadOnly,
			Since:   "3.2.10",
			Keys:    read,
			Args:    "key member radius " + unit + with + few + order,
			Summary: "Does what GEORADIUSBYMEMBER does, without STORE.",
			Parse:   searchForm{options: 5, centre: readMemberRadius}.parse,
		},
	}
	for i := range rows {
		s := &rows[i]
		s.Group, s.Cats = "geo", CatGeo
		if s.Complexity == "" {
			s.Complexity = "O(log(N)+M) for M members around the area, of N"
		}
	}
	return rows
}

// radiusKeys are the keys of GEORADIUS and GEORADIUSBYMEMBER, whose options begin at the index
// options.
func radiusKeys(options int) []KeySpec {
	keys := keyAt(1, KeyRO|KeyAccess)
	for _, keyword := range []string{"STORE", "STOREDIST"} {
		keys = append(keys, KeySpec{
			Keyword:   keyword,
			StartFrom: options,
			Step:      1,
			Flags:     KeyOW | KeyUpdate,
			Span: func(args [][]byte) (first, end int) {
				if at := radiusDestination(args, options); at > 0 && resp.Is(args[at-1], keyword) {
					return at, at + 1
				}
				return 0, 0
			},
		})
	}
	return keys
}

// radiusDestination returns the index of the key after the last STORE or STOREDIST, 0 if there is
// none.
func radiusDestination(args [][]byte, options int) (at int) {
	for i := options; i+1 < len(args); i++ {
		if resp.Is(args[i], "STORE") || resp.Is(args[i], "STOREDIST") {
			i++
			at = i
		}
	}
	return at
}

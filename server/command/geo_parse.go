package command

import (
	"fmt"
	"math"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/geo"
)

// Errors of the GEO commands.
const (
	errUnit           resp.Error = "ERR unsupported unit provided. please use M, KM, FT, MI"
	errRadius         resp.Error = "ERR need numeric radius"
	errRadiusNegative resp.Error = "ERR radius cannot be negative"
	errWidth          resp.Error = "ERR need numeric width"
	errHeight         resp.Error = "ERR need numeric height"
	errBoxNegative    resp.Error = "ERR height or width cannot be negative"
	errGeoCount       resp.Error = "ERR COUNT must be > 0"
	errGeoAny         resp.Error = "ERR the ANY argument requires COUNT argument"
	errStoreWith      resp.Error = "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	errSearchWith     resp.Error = "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
)

// readPlace reads a longitude and a latitude.
func readPlace(longitude, latitude []byte) (p geo.Place, err error) {
	if p.Longitude, err = score(longitude); err == nil {
		p.Latitude, err = score(latitude)
	}
	if err == nil && !p.Valid() {
		err = resp.Error("ERR invalid longitude,latitude pair " + sixDigits(p.Longitude) + "," + sixDigits(p.Latitude))
	}
	return p, err
}

// sixDigits writes a number as the %f of C does.
func sixDigits(f float64) string {
	if math.IsInf(f, 0) {
		return strings.ToLower(strings.TrimPrefix(fmt.Sprint(f), "+"))
	}
	return fmt.Sprintf("%f", f)
}

// parseGeoAdd reads a GEOADD, which is a ZADD of the places' scores.
func parseGeoAdd(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.ZAdd, args[1]
	c := ReadArgs(args, 2)
	c.flags(op, scoreOptions[:3])
	if c.Left() == 0 || c.Left()%3 != 0 || op.Flags&machine.ScoreNX != 0 && op.Flags&machine.ScoreXX != 0 {
		return notBlocking, resp.ErrSyntax
	}
	for c.More() {
		p, err := readPlace(c.Next(), c.Next())
		if err != nil {
			return notBlocking, err
		}
		op.Scores, op.Args = append(op.Scores, p.Score()), append(op.Args, c.Next())
	}
	return notBlocking, nil
}

func parseGeoDist(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.GeoDist, args[1]
	op.Args, op.Scores = append(op.Args, args[2], args[3]), append(op.Scores, 1)
	if len(args) > 5 {
		return notBlocking, resp.ErrSyntax
	}
	if len(args) == 5 {
		op.Scores[0] = geo.Unit(string(args[4]))
		if op.Scores[0] == 0 {
			return notBlocking, errUnit
		}
	}
	return notBlocking, nil
}

// searchForm describes the syntax of a command that searches an area.
type searchForm struct {
	options  int                                      // index of the first option
	centre   func(s *areaReader, args [][]byte) error // reads what comes before the options; nil: there is nothing
	stores   bool                                     // the command always stores what it finds
	mayStore bool                                     // STORE and STOREDIST name a destination
}

// areaReader reads the arguments of a search into op.
type areaReader struct {
	searchForm
	op     *machine.Op
	place  geo.Place // the centre, if it is given as coordinates
	placed bool      // place was given
	unit   float64   // in metres
	size   []float64 // the radius, or the width and height of a box
}

// parse reads a command that searches an area. The machine looks at the key before it reports
// errors.
func (f searchForm) parse(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.GeoSearch, args[1]
	if f.stores {
		op.Kind, op.Key = machine.GeoSearchStore, args[2]
		op.SetDestination(args[1])
	}
	r := areaReader{searchForm: f, op: op}
	op.Err = r.read(args)
	if op.Err == nil {
		op.Scores = append(append(op.Scores, r.unit, r.place.Longitude, r.place.Latitude), r.size...)
	}
	return notBlocking, nil
}

func (r *areaReader) read(args [][]byte) error {
	if r.centre != nil {
		if err := r.centre(r, args); err != nil {
			return err
		}
	}
	for c := ReadArgs(args, r.options); c.More(); {
		if err := r.option(&c); err != nil {
			return err
		}
	}
	op := r.op
	switch {
	case op.Kind.Writes() && op.Flags&(machine.GeoWithDist|machine.GeoWithHash|machine.GeoWithCoord) != 0:
		if r.stores {
			return errSearchWith
		}
		return errStoreWith
	case len(op.Args) == 0 && !r.placed:
		return exactlyOne("FROMMEMBER or FROMLONLAT", args[0])
	case len(r.size) == 0:
		return exactlyOne("BYRADIUS and BYBOX", args[0])
	case op.Flags&machine.GeoAny != 0 && op.N[machine.GeoCount] == 0:
		return errGeoAny
	}
	return nil
}

func exactlyOne(options string, name []byte) error {
	return resp.Error("ERR exactly one of " + options + " can be specified for " + string(Shown(name))).Safe()
}

// option reads an option that all searches have.
func (r *areaReader) option(c *ArgReader) error {
	op := r.op
	switch {
	case c.Keyword("WITHDIST", 0):
		op.Flags |= machine.GeoWithDist
	case c.Keyword("WITHHASH", 0):
		op.Flags |= machine.GeoWithHash
	case c.Keyword("WITHCOORD", 0):
		op.Flags |= machine.GeoWithCoord
	case c.Keyword("ANY", 0):
		op.Flags |= machine.GeoAny
	case c.Keyword("ASC", 0):
		op.Flags = op.Flags&^machine.GeoFar | machine.GeoNear
	case c.Keyword("DESC", 0):
		op.Flags = op.Flags&^machine.GeoNear | machine.GeoFar
	case c.Keyword("COUNT", 1):
		n, err := c.Integer()
		if err == nil && n <= 0 {
			err = errGeoCount
		}
		op.N[machine.GeoCount] = n
		return err
	case r.stores && c.Keyword("STOREDIST", 0):
		op.Flags |= machine.GeoDistances
	case r.mayStore && c.Keyword("STORE", 1):
		op.Kind = machine.GeoSearchStore
		op.SetDestination(c.Next())
		op.Flags = op.Flags&^machine.GeoDistances | machine.GeoRadius
	case r.mayStore && c.Keyword("STOREDIST", 1):
		op.Kind = machine.GeoSearchStore
		op.SetDestination(c.Next())
		op.Flags |= machine.GeoDistances | machine.GeoRadius
	case r.centre == nil:
		return r.areaOption(c)
	default:
		return resp.ErrSyntax
	}
	return nil
}

// areaOption reads an option of GEOSEARCH and GEOSEARCHSTORE that says where to search.
func (r *areaReader) areaOption(c *ArgReader) (err error) {
	switch {
	case !r.placed && c.Keyword("FROMMEMBER", 1):
		r.op.Args = append(r.op.Args[:0], c.Next())
	case len(r.op.Args) == 0 && c.Keyword("FROMLONLAT", 2):
		r.place, err = readPlace(c.Next(), c.Next())
		r.placed = true
	case len(r.size) < 2 && c.Keyword("BYRADIUS", 2):
		err = r.radius(c.Next(), c.Next())
	case len(r.size) != 1 && c.Keyword("BYBOX", 3):
		err = r.box(c.Next(), c.Next(), c.Next())
	default:
		return resp.ErrSyntax
	}
	return err
}

func (r *areaReader) radius(radius, unit []byte) error {
	n, err := score(radius)
	switch {
	case err != nil:
		return errRadius
	case n < 0:
		return errRadiusNegative
	}
	r.size = []float64{n}
	return r.setUnit(unit)
}

func (r *areaReader) box(width, height, unit []byte) error {
	w, err := score(width)
	if err != nil {
		return errWidth
	}
	h, err := score(height)
	switch {
	case err != nil:
		return errHeight
	case w < 0 || h < 0:
		return errBoxNegative
	}
	r.size = []float64{w, h}
	return r.setUnit(unit)
}

func (r *areaReader) setUnit(name []byte) error {
	r.unit = geo.Unit(string(name))
	if r.unit == 0 {
		return errUnit
	}
	return nil
}

// readRadius reads the arguments of GEORADIUS before its options.
func readRadius(r *areaReader, args [][]byte) (err error) {
	if r.place, err = readPlace(args[2], args[3]); err != nil {
		return err
	}
	r.placed = true
	return r.radius(args[4], args[5])
}

// readMemberRadius reads the arguments of GEORADIUSBYMEMBER before its options.
func readMemberRadius(r *areaReader, args [][]byte) error {
	r.op.Args = append(r.op.Args, args[2])
	return r.radius(args[3], args[4])
}

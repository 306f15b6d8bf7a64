package resp

import (
	"bytes"
	"errors"
	"math"
	"slices"
)

// ErrTLS is returned for a client that begins to shake hands as TLS does: it would wait for an answer, and the parser for the end of a line.
const ErrTLS Error = "ERR Protocol error: the client speaks TLS, and this port does not (tls-port)"

// tlsHandshake is the first byte of such a client, and of no command.
const tlsHandshake = 22

// ErrHTTP is returned for a request whose first word is POST or Host: a browser was led to this port. The connection is
// closed without a reply.
var ErrHTTP = errors.New("HTTP request on the Redis port")

// Protocol errors: the reply is sent, then the connection is closed.
const (
	ErrInlineTooBig     Error = "ERR Protocol error: too big inline request"
	ErrQuotes           Error = "ERR Protocol error: unbalanced quotes in request"
	ErrMultibulkLength  Error = "ERR Protocol error: invalid multibulk length"
	ErrMultibulkTooBig  Error = "ERR Protocol error: too big mbulk count string"
	ErrBulkTooBig       Error = "ERR Protocol error: too big bulk count string"
	ErrBulkLength       Error = "ERR Protocol error: invalid bulk length"
	ErrUnauthMultibulk  Error = "ERR Protocol error: unauthenticated multibulk length"
	ErrUnauthBulk       Error = "ERR Protocol error: unauthenticated bulk length"
	unauthenticatedArgs       = 10
	unauthenticatedBulk       = 16384
	maxLine                   = 65536     // inline request or header line, without its end
	defaultMaxBulk            = 512 << 20 // Limits.MaxBulk 0
	defaultMaxArgs            = 1 << 20   // Limits.MaxArgs 0, see there
	keepArgs                  = 1024      // a Room stays for so many arguments between requests
	keepInline                = 4096      // and for so many bytes of decoded inline words
)

// Limits bound one request.
type Limits struct {
	MaxBulk int64 // longest argument in bytes (proto-max-bulk-len); 0: 512 MiB
	// MaxArgs is how many arguments there may be; 0: 1048576, which Redis allowed until 7.0 and every client can live with. An empty one
	// is 6 bytes on the wire, and a multiple of that for whoever carries the command out.
	MaxArgs         int
	Unauthenticated bool // the client still has to log in: 10 arguments of 16 KiB
}

// state says what the parser expects at Parser.pos.
type state uint8

const (
	stateNew state = iota
	stateInline
	stateCount  // "*n"
	stateLength // "$n"
	stateBody
)

// Parser cuts requests out of a read buffer. The zero value is ready. It remembers how far it got in an incomplete request,
// so that no byte is searched twice however slowly it dribbles in, and nothing else of it: an incomplete request takes no memory
// beside its bytes.
type Parser struct {
	state state
	pos   int // parsed so far, from the request's start
	seen  int // searched for a line end so far, from the request's start
	left  int // arguments still to come
	body  int // length of the argument at pos
	room  Room
}

// Room is where the arguments of a request are put, as long as it is carried out. Parsers that are used in turn may share one.
type Room struct {
	args   [][]byte
	inline []byte // decoded words of an inline request
}

// keep takes back what a request has made of the room, unless that is large.
func (r *Room) keep(args [][]byte) {
	if cap(args) <= keepArgs {
		r.args = args
	}
}

// Parse reads the request at the start of buf. It returns its arguments, which alias buf (quoted inline words: the parser) and
// are valid until buf changes or Parse is called again, and the bytes consumed. Zero bytes consumed without an error: the
// request is incomplete; call again with the same unconsumed bytes and more, wherever they are by then. Bytes consumed
// without arguments: an empty request, to be passed over. After an error the connection is at its end.
func (p *Parser) Parse(buf []byte, lim *Limits) (args [][]byte, consumed int, err error) {
	return p.ParseIn(&p.room, buf, lim)
}

// ParseIn is Parse with a room that others use as well: the arguments are valid until one of them does.
func (p *Parser) ParseIn(room *Room, buf []byte, lim *Limits) (args [][]byte, consumed int, err error) {
	if len(buf) == 0 {
		return nil, 0, nil
	}
	if p.state == stateNew {
		if args, n := ordinary(room.args, buf, lim); n > 0 {
			if room.args = args; !mayBeHTTP(args[0]) {
				return args, n, nil
			}
			return p.finish(args, n)
		}
		if buf[0] == tlsHandshake {
			return nil, 0, ErrTLS
		}
		p.begin(buf[0])
	}
	if p.state == stateInline {
		return p.parseInline(room, buf)
	}
	if p.state == stateCount {
		line, ok, err := p.line(buf, ErrMultibulkTooBig)
		if !ok {
			return nil, 0, err
		}
		n, ok := ParseInt(line)
		if !ok {
			return nil, 0, ErrMultibulkLength
		}
		if err := checkCount(n, lim); err != nil {
			return nil, 0, err
		}
		p.left = int(max(n, 0))
		p.state = stateLength
	}
	if ok, err := p.bulks(buf, lim); !ok {
		return nil, 0, err
	}
	args = gather(room.args[:0], buf[:p.pos])
	room.keep(args)
	return p.finish(args, p.pos)
}

// ordinary reads the request at the start of buf if it is an array of at most 99 arguments of less
// than 10000 bytes, all there and within the limits. Otherwise it consumes nothing, for a closer
// look. The arguments are put into the memory of args.
func ordinary(args [][]byte, buf []byte, lim *Limits) (_ [][]byte, consumed int) {
	if len(buf) < shortLine || buf[0] != '*' || lim.Unauthenticated || lim.MaxBulk > 0 && lim.MaxBulk < 10000 {
		return nil, 0
	}
	count, pos := int(buf[1]-'0'), len("*1\r\n")
	if buf[2] != '\r' || count < 1 || count > 9 { // most counts have one digit
		count, pos = short((*[shortLine]byte)(buf))
	}
	if pos == 0 || count > 99 || lim.MaxArgs > 0 && count > lim.MaxArgs {
		return nil, 0
	}
	args = slices.Grow(args[:0], count)[:count]
	for i := range args {
		if len(buf)-pos < shortLine {
			return nil, 0
		}
		line := (*[shortLine]byte)(buf[pos : pos+shortLine])
		size, length := int(line[1]-'0'), len("$1\r\n")
		if line[2] != '\r' || size < 1 || size > 9 { // most lengths have one digit
			if size, length = short(line); length == 0 {
				return nil, 0
			}
		}
		start := pos + length
		if pos = start + size + 2; line[0] != '$' || pos > len(buf) {
			return nil, 0
		}
		args[i] = buf[start : pos-2 : pos-2]
	}
	return args, pos
}

// shortLine is the length of the longest line that short reads, and also of the shortest argument
// with its line.
const shortLine = 7

// short reads a line such as "$12\r\n": a mark, one to four digits without a leading 0, and a CR.
// It returns the number and the length of the line, or zeros for any other line.
func short(line *[shortLine]byte) (n, length int) {
	if n = int(line[1] - '0'); n < 1 || n > 9 {
		return 0, 0
	}
	for i := 2; i < shortLine-1; i++ {
		if line[i] == '\r' {
			return n, i + 2
		}
		d := int(line[i] - '0')
		if d > 9 {
			return 0, 0
		}
		n = 10*n + d
	}
	return 0, 0
}

// gather appends the arguments of an array that is known to be all there and within the limits.
func gather(args [][]byte, request []byte) [][]byte {
	if request[1] == '-' {
		return args
	}
	count, at := digits(request, 1)
	args = slices.Grow(args, count)
	for range count {
		size, start := digits(request, at+1)
		at = start + size + 2
		args = append(args, request[start:start+size:start+size])
	}
	return args
}

// digits reads the number that begins at buf[at], and returns where what follows its line begins.
func digits(buf []byte, at int) (n, next int) {
	for ; buf[at] != '\r'; at++ {
		n = 10*n + int(buf[at]-'0')
	}
	return n, at + 2
}

// Missing returns how many bytes, at least, an incomplete request still needs beyond the have bytes given to Parse: a hint for
// the size of the next read, bounded by the limit on one argument.
func (p *Parser) Missing(have int) int {
	if p.state != stateBody {
		return 1
	}
	return max(1, p.pos+p.body+2-have)
}

// Partial reports whether Parse found a request incomplete behind its first argument's length.
func (p *Parser) Partial() bool { return p.state == stateLength || p.state == stateBody }

// First returns the first argument of a Partial request, nil if it is not there yet.
func (p *Parser) First(buf []byte) []byte {
	if p.pos == 0 { // Skip has begun
		return nil
	}
	_, at := digits(buf, 1)
	if at >= p.pos {
		return nil
	}
	size, start := digits(buf, at+1)
	if start+size > p.pos {
		return nil
	}
	return buf[start : start+size]
}

// Skip passes over a Partial request, instead of Parse. It returns how many bytes of buf are of no
// more use, and whether the request ended with them. Call it again with the others and more until
// it has.
func (p *Parser) Skip(buf []byte, lim *Limits) (skipped int, over bool, err error) {
	ok, err := p.bulks(buf, lim)
	if err != nil {
		return 0, false, err
	}
	skipped = p.pos
	if ok {
		p.state = stateNew
		return skipped, true, nil
	}
	if p.state == stateBody { // what is there of the argument goes as well
		have := len(buf) - p.pos
		skipped, p.body = len(buf), p.body-have
	}
	p.pos, p.seen = 0, max(p.seen-skipped, 0)
	return skipped, false, nil
}

func (p *Parser) begin(first byte) {
	p.pos, p.seen, p.left = 0, 0, 0
	p.state = stateInline
	if first == '*' {
		p.state = stateCount
	}
}

// finish hands out the arguments of a request.
func (p *Parser) finish(args [][]byte, consumed int) ([][]byte, int, error) {
	p.state = stateNew
	if len(args) > 0 && isHTTP(args[0]) {
		return nil, 0, ErrHTTP
	}
	return args, consumed, nil
}

// mayBeHTTP is a cheap test that is true whenever isHTTP is. word is not empty.
func mayBeHTTP(word []byte) bool { return word[0]|0x20 == 'p' || word[0]|0x20 == 'h' }

func isHTTP(word []byte) bool {
	switch len(word) {
	case 4:
		return word[0]|0x20 == 'p' && bytes.EqualFold(word, []byte("POST"))
	case 5:
		return word[0]|0x20 == 'h' && bytes.EqualFold(word, []byte("Host:"))
	}
	return false
}

func checkCount(n int64, lim *Limits) error {
	most := int64(lim.MaxArgs)
	if most <= 0 {
		most = defaultMaxArgs
	}
	if n > most {
		return ErrMultibulkLength
	}
	if lim.Unauthenticated && n > unauthenticatedArgs {
		return ErrUnauthMultibulk
	}
	return nil
}

func checkLength(n int64, lim *Limits) error {
	most := lim.MaxBulk
	if most <= 0 {
		most = defaultMaxBulk
	}
	if n < 0 || n > most || n > math.MaxInt-maxLine {
		return ErrBulkLength
	}
	if lim.Unauthenticated && n > unauthenticatedBulk {
		return ErrUnauthBulk
	}
	return nil
}

// bulks reads the arguments still to come; ok is false when bytes are missing or wrong.
func (p *Parser) bulks(buf []byte, lim *Limits) (ok bool, err error) {
	for p.left > 0 {
		if p.state == stateLength {
			n, ok, err := p.length(buf)
			if !ok {
				return false, err
			}
			if err := checkLength(n, lim); err != nil {
				return false, err
			}
			p.body = int(n)
			p.state = stateBody
		}
		// The two bytes after the body are skipped unseen, as in Redis.
		if len(buf)-p.pos < p.body+2 {
			return false, nil
		}
		p.pos += p.body + 2
		p.seen = p.pos
		p.state = stateLength
		p.left--
	}
	return true, nil
}

// length reads the "$n" line at pos.
func (p *Parser) length(buf []byte) (n int64, ok bool, err error) {
	start := p.pos
	line, ok, err := p.line(buf, ErrBulkTooBig)
	if !ok {
		return 0, false, err
	}
	if buf[start] != '$' {
		return 0, false, Error("ERR Protocol error: expected '$', got '" + string(buf[start:start+1]) + "'")
	}
	if n, ok = ParseInt(line); !ok {
		return 0, false, ErrBulkLength
	}
	return n, true, nil
}

// line reads the header line at pos and returns it without its first byte and its end, and moves pos behind it. The end is a
// CR and one more byte, whatever it is. ok is false when the end is missing; err then says that it will not come.
func (p *Parser) line(buf []byte, tooBig Error) (text []byte, ok bool, err error) {
	end := -1
	for i, c := range buf[p.seen:min(len(buf), p.seen+24)] { // headers are short: no call
		if c == '\r' {
			end = p.seen + i
			break
		}
	}
	if end < 0 {
		if i := bytes.IndexByte(buf[p.seen:], '\r'); i >= 0 {
			end = p.seen + i
		} else {
			end = len(buf)
		}
	}
	if end-p.pos > maxLine {
		return nil, false, tooBig
	}
	if end+1 >= len(buf) {
		p.seen = end
		return nil, false, nil
	}
	start := p.pos
	p.pos, p.seen = end+2, end+2
	// A CR as the first byte leaves no text at all.
	return buf[min(start+1, end):end], true, nil
}

func (p *Parser) parseInline(room *Room, buf []byte) (args [][]byte, consumed int, err error) {
	end := bytes.IndexByte(buf[p.seen:], '\n')
	if end < 0 {
		p.seen = len(buf)
		end = len(buf)
	} else {
		end += p.seen
	}
	if end > maxLine {
		return nil, 0, ErrInlineTooBig
	}
	if end == len(buf) {
		return nil, 0, nil
	}
	line := buf[:end]
	if end > 0 && line[end-1] == '\r' {
		line = line[:end-1]
	}
	args, scratch := room.args[:0], room.inline[:0]
	if bytes.ContainsAny(line, `"'`) && cap(scratch) < len(line) {
		scratch = make([]byte, 0, len(line))
	}
	for {
		for len(line) > 0 && isBlank(line[0]) {
			line = line[1:]
		}
		if len(line) == 0 {
			break
		}
		var word []byte
		var ok bool
		if word, line, scratch, ok = nextWord(line, scratch); !ok {
			return nil, 0, ErrQuotes
		}
		args = append(args, word[:len(word):len(word)])
	}
	room.keep(args)
	if cap(scratch) <= keepInline {
		room.inline = scratch
	}
	return p.finish(args, end+1)
}

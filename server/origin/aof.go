package origin

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/streamd/streamd/resp"
)

// logReader passes the commands of one append-only log file to the sink.
type logReader struct {
	name string
	in   *input
	sink Sink
	last bool // the file is the last one, whose end may be incomplete

	corruptTailBytes int64 // how long a damaged end of the last file may be

	db          int
	transaction bool  // MULTI was read, but EXEC not yet
	open        bool  // the sink has received commands of the current transaction
	whole       int64 // offset after the last complete command or transaction
	commands    int
	leftOut     string
}

func (l *logReader) run() error {
	for {
		if !l.transaction {
			l.whole = l.in.used()
		}
		args, err := l.next()
		if errors.Is(err, io.EOF) {
			return l.end()
		}
		if err != nil {
			return l.damaged(err)
		}
		l.commands++
		if err := l.command(args); err != nil {
			return err
		}
	}
}

// next returns the next command. Lines that begin with # are annotations, such as timestamps, and
// count as commands without words.
func (l *logReader) next() ([][]byte, error) {
	if l.in.at == len(l.in.buf) {
		if err := l.in.more(1); err != nil {
			return nil, err
		}
	}
	if first := l.in.buf[l.in.at]; first == '#' {
		return nil, l.annotation()
	} else if first != '*' {
		return nil, fmt.Errorf("it begins with %q, not with '*'", first)
	}
	args, _, err := l.in.command()
	return args, err
}

// annotation skips a line, which may contain any text.
func (l *logReader) annotation() error {
	for {
		if end := bytes.IndexByte(l.in.buf[l.in.at:], '\n'); end >= 0 {
			l.in.at += end + 1
			return nil
		}
		l.in.at = len(l.in.buf)
		if err := l.in.more(1); err != nil {
			return err
		}
	}
}

// damaged returns the error for bytes that are not a command. It returns nil if they begin a
// damaged tail of the log that may be ignored.
func (l *logReader) damaged(cause error) error {
	if l.last && l.corruptTailBytes > 0 && (l.in.err == nil || errors.Is(l.in.err, io.EOF)) {
		if _, err := io.Copy(io.Discard, l.in); err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		tail := l.in.used() - l.whole
		if tail <= l.corruptTailBytes {
			l.leftOut = fmt.Sprintf("the last %d bytes of %s, which are damaged", tail, l.name)
			return nil
		}
		cause = fmt.Errorf("%w; the %d bytes from there on are more than aof-load-corrupt-tail-max-size", cause, tail)
	}
	return fmt.Errorf("%s, command %d: %w", l.name, l.commands+1, cause)
}

func (l *logReader) command(args [][]byte) error {
	if len(args) == 0 {
		return nil
	}
	switch controlCommand(args) {
	case "":
		l.open = l.transaction
		return l.sink.Take(&Item{Command: args, DB: l.db, Together: l.transaction})
	case "SELECT":
		db, ok := resp.ParseInt(args[len(args)-1])
		if !ok || db < 0 || db > math.MaxInt32 {
			return fmt.Errorf("%s selects the database %.100q", l.name, args[len(args)-1])
		}
		l.db = int(db)
	case "MULTI":
		l.transaction = true
	case "EXEC":
		ended := l.open
		l.transaction = false
		l.open = false
		if ended {
			return l.sink.Take(&Item{})
		}
	}
	return nil
}

// end checks that the file does not end in the middle of a command or transaction.
func (l *logReader) end() error {
	missing := l.in.used() + int64(len(l.in.buf)-l.in.at) - l.whole
	if missing == 0 {
		return nil
	}
	what := "command"
	if l.transaction {
		what = "transaction"
	}
	if !l.last {
		return fmt.Errorf("%s ends within a %s, and other files follow it: some changes are missing", l.name, what)
	}
	l.leftOut = fmt.Sprintf("the last %d bytes of %s, an incomplete %s", missing, l.name, what)
	return nil
}

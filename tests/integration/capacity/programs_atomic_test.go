package capacity

import (
	"fmt"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// scriptStep is a script. The server completes it, or undoes it whole.
type scriptStep struct {
	parts   []repeated
	rounds  int  // how often it is called, 0 means once
	returns bool // its result has the replies of all its commands
}

func (s scriptStep) String() string {
	return fmt.Sprintf("%d x script %v, returns the replies: %v", max(s.rounds, 1), s.parts, s.returns)
}

func (s scriptStep) call(round int) []string {
	code := "local round, replies = tonumber(ARGV[1]), {}\n"
	if s.returns {
		code += "local function got(reply) replies[#replies + 1] = reply end\n"
	} else {
		code += "local function got() end\n"
	}
	args := kit.Words("0", strconv.Itoa(round))
	for i, part := range s.parts {
		code += fmt.Sprintf("do local text = ARGV[%d]\n%s\nend\n", i+2, part.code())
		args = append(args, part.text)
	}
	return append(kit.Words("EVAL", code+"return replies"), args...)
}

// play takes a digest only before the first call and after a refusal, because a digest reads all
// data. So a series ends with the first refusal that follows a digest.
func (s scriptStep) play(r *programRun) error {
	refused := true
	for round := range max(s.rounds, 1) {
		var err error
		before := ""
		if refused {
			before, err = r.digest()
		}
		if err != nil {
			return fmt.Errorf("after %d calls: %w", round, err)
		}
		accepted, err := r.sendBatch(r.main, [][]string{s.call(round)})
		if err != nil {
			return fmt.Errorf("after %d calls: %w", round, err)
		}
		refused = accepted == 0
		if refused && before != "" {
			return r.wantDigest(before, "a script that got "+r.refusal)
		}
	}
	return nil
}

// transactionStep is a transaction. The server refuses it whole, or runs all its writes.
type transactionStep struct {
	parts  []repeated
	rounds int // 0 means once
	// counted adds an INCR after each part, which shows that the transaction went on to its end.
	counted bool
}

func (s transactionStep) String() string {
	return fmt.Sprintf("%d x transaction %v, counted: %v", max(s.rounds, 1), s.parts, s.counted)
}

func (s transactionStep) play(r *programRun) error {
	var parts []repeated
	for _, part := range s.parts {
		parts = append(parts, part)
		if s.counted {
			parts = append(parts, repeated{command: "INCR counter"})
		}
	}
	before, err := r.digest()
	if err != nil {
		return err
	}
	for round := 0; round < max(s.rounds, 1) && r.refusal == ""; round++ {
		reply, err := r.transact(parts, round)
		switch {
		case err != nil:
			return err
		case reply.Err() == nil:
			if err := r.checkExec(parts, reply.Elems); err != nil {
				return err
			}
		case round == 0:
			return r.wantDigest(before, "a transaction that got "+r.refusal)
		}
	}
	return nil
}

// transact returns the reply to EXEC.
func (r *programRun) transact(parts []repeated, round int) (resp.Value, error) {
	if _, err := r.must("MULTI"); err != nil {
		return resp.Value{}, err
	}
	for _, part := range parts {
		if _, err := r.send(r.main, part.commands(round)); err != nil {
			return resp.Value{}, err
		}
	}
	reply, err := r.main.Do("EXEC")
	if err != nil {
		return reply, fmt.Errorf("no reply to EXEC: %w", err)
	}
	return reply, r.note(reply)
}

// checkExec returns an error unless each command has a reply, and each write has run.
func (r *programRun) checkExec(parts []repeated, replies []resp.Value) error {
	for _, part := range parts {
		times := max(part.times, 1)
		if len(replies) < times {
			return fmt.Errorf("EXEC lacks replies to %v", part)
		}
		for _, reply := range replies[:times] {
			if reply.Err() != nil && !part.mayFail {
				return fmt.Errorf("EXEC has left out a write of %v: %w", part, reply.Err())
			}
			if err := r.note(reply); err != nil {
				return err
			}
		}
		replies = replies[times:]
	}
	return nil
}

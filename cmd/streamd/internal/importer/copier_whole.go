package importer

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/rdb"
)

// The RDB files of streamd also have policies, and streams with all of their state.

// takePolicy carries out an XPOLICY SET, unless only some keys are copied: it would change others.
func (c *Copier) takePolicy(command [][]byte) error {
	if c.choice != (Selection{}) {
		return nil
	}
	var words []string
	for _, word := range command {
		words = append(words, string(word))
	}
	if err := c.drain(); err != nil {
		return err
	}
	to, err := c.pipeTo(0, nil) // a cluster with one shard wants it at the leader
	if err == nil {
		err = to.drain()
	}
	if err == nil {
		_, err = to.do(words...)
	}
	if unavailable(err) {
		c.left(Left{Reason: fmt.Sprintf("the policy %q (%v)", words[2], err)})
		return nil
	}
	return err
}

const (
	restPieceBytes = 1 << 20
	// restLifeS lets the rest of a stream expire after an interruption.
	restLifeS = "3600"
)

// nameAssembled gives the value under c.part the name of its key.
func (c *Copier) nameAssembled(to *pipe, p *rdb.Part) (refusal string, err error) {
	if p.Rest == nil {
		return to.ask([]byte("RENAME"), c.part, p.Key)
	}
	rest := slices.Concat(c.part, []byte(":rest"))
	commands := [][][]byte{{[]byte("SETEX"), rest, []byte(restLifeS), nil}}
	for piece := range slices.Chunk(p.Rest, restPieceBytes) {
		commands = append(commands, [][]byte{[]byte("APPEND"), rest, piece})
	}
	commands = append(commands, [][]byte{
		[]byte("XIMPORT"), []byte("PLACE"), p.Key, c.part, rest, strconv.AppendInt(nil, p.DeadlineMS, 10), []byte("REPLACE"),
	})
	for _, words := range commands {
		if refusal, err = to.ask(words...); refusal != "" {
			_, err = to.ask([]byte("DEL"), rest)
		}
		if refusal != "" || err != nil {
			break
		}
	}
	return refusal, err
}

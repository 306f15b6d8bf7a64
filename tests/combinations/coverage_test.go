package combinations

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

// coverage has the names and the arguments of the stream commands that the server has accepted. A
// feature that the server always refuses is not tested, although the generator draws it.
type coverage map[string]bool

func (c coverage) note(s step, reply resp.Value) {
	if s.kind != plain || reply.Err() != nil {
		return
	}
	if spec := specOf(s.commands[0]); changesStreams(spec) {
		c[spec.Name] = true
		for _, word := range s.commands[0] {
			if word >= "A" || len(word) == 1 { // leaves ids out
				c[word] = true
			}
		}
	}
}

func changesStreams(spec *command.Spec) bool {
	return spec.Group == "stream" && spec.Flags&command.Write != 0
}

// lacking returns the commands and tokens of the grammar that were never accepted.
func (c coverage) lacking() (words []string) {
	for _, spec := range table.Specs() {
		if changesStreams(spec) {
			words = appendTokens(append(words, spec.Name), grammars()[spec.Name])
		}
	}
	return slices.DeleteFunc(words, func(word string) bool { return word == "" || c[word] })
}

func appendTokens(words []string, list []argument) []string {
	for _, a := range list {
		words = appendTokens(append(words, a.token), a.parts)
	}
	return words
}

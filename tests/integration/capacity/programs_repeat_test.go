package capacity

import (
	"cmp"
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// repeated is a command that runs many times. As a step it is a pipeline, and it is also a part of
// scripts and transactions.
type repeated struct {
	// command has placeholders: <n> counts from first, <text> is text, and <noise> is as long as
	// text but does not compress. Words in " [ ]" at the end stand there width times, and each time
	// counts. <space> is a space inside a word.
	command string
	text    string
	first   int
	times   int // 0 means once
	width   int // 0 means once
	// mayFail says that the reply or the result grows with the data, so that the command may get an
	// error inside of a transaction.
	mayFail bool
	// lua replaces the command in a script.
	lua string
}

func textOf(bytes int) string { return strings.Repeat("v", bytes) }

func (c repeated) String() string {
	if c.lua != "" {
		return strings.Join(strings.Fields(c.lua), " ")
	}
	text := fmt.Sprintf("%d x %q", max(c.times, 1), c.command)
	if c.width > 1 {
		text += fmt.Sprint(" of width ", c.width)
	}
	if c.text != "" {
		text += fmt.Sprintf(" with a text of %d bytes", len(c.text))
	}
	return text
}

func (c repeated) play(r *programRun) error {
	_, err := r.send(r.main, c.commands(0))
	return err
}

// count returns how many numbers one round of the command uses.
func (c repeated) count() int { return max(c.times, 1) * max(c.width, 1) }

// parts returns the words that stand once in each command, and those that stand width times.
func (c repeated) parts() (head, tail []string) {
	once, many, _ := strings.Cut(c.command, " [")
	return strings.Fields(once), strings.Fields(strings.TrimSuffix(many, "]"))
}

// commands yields the commands of a round. Each round has its own numbers.
func (c repeated) commands(round int) iter.Seq[[]string] {
	head, tail := c.parts()
	width := max(c.width, 1)
	first := c.first + round*c.count()
	return func(yield func([]string) bool) {
		for n := first; n < first+c.count(); n += width {
			words := c.appendWords(nil, head, n)
			for i := range width {
				words = c.appendWords(words, tail, n+i)
			}
			if !yield(words) {
				return
			}
		}
	}
}

func (c repeated) appendWords(words, patterns []string, n int) []string {
	for _, word := range patterns {
		if word == "<noise>" {
			words = append(words, incompressible()[n*491%(1<<20-len(c.text)):][:len(c.text)])
			continue
		}
		word = strings.ReplaceAll(word, "<n>", strconv.Itoa(n))
		word = strings.ReplaceAll(word, "<space>", " ")
		words = append(words, strings.ReplaceAll(word, "<text>", c.text))
	}
	return words
}

// code returns the same commands in Lua. It needs the variables round and text, and passes each
// reply to the function got.
func (c repeated) code() string {
	head, tail := c.parts()
	placeholders := strings.NewReplacer("<n>", "' .. n .. '", "<text>", "' .. text .. '", "<noise>", "' .. text .. '")
	expression := func(word string) string {
		joined := "'" + placeholders.Replace(word) + "'"
		return strings.TrimSuffix(strings.TrimPrefix(joined, "'' .. "), " .. ''")
	}
	var once, many string
	for _, word := range head {
		once += expression(word) + ", "
	}
	for _, word := range tail {
		many += "words[#words + 1] = " + expression(word) + " "
	}
	return cmp.Or(c.lua, fmt.Sprintf(`local first = %[1]d + round * %[2]d
		for n = first, first + %[2]d - 1, %[3]d do
			local words = {%[4]s}
			for n = n, n + %[3]d - 1 do %[5]s end
			got(redis.call(unpack(words)))
		end`, c.first, c.count(), max(c.width, 1), once, many))
}

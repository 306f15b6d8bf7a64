package capacity

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// repeated is a command that runs many times. As a step it is a pipeline, and it is also a part of
// scripts and transactions.
type repeated struct {
	// command has placeholders: <n> counts from first, <text> is text, and <noise> is as long as
	// text but does not compress. Words in brackets stand there width times, and each time counts.
	// <space> and <newline> stand for these characters inside a word.
	command string
	text    string
	first   int
	times   int // 0 means once
	width   int // 0 means once
	// mayFail says that the command may get an error inside of a transaction.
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
	if strings.Contains(c.command, "<text>") || strings.Contains(c.command, "<noise>") {
		text += fmt.Sprintf(" with a text of %d bytes", len(c.text))
	}
	return text
}

func (c repeated) play(r *programRun) error {
	_, err := r.send(r.main, c.commands(0))
	return err
}

// covering returns the command with as many repeats as it takes to use about count numbers.
func (c repeated) covering(count int) repeated {
	c.width = min(c.width, count)
	c.times = max(count/max(c.width, 1), 1)
	return c
}

// count returns how many numbers one round of the command uses.
func (c repeated) count() int { return max(c.times, 1) * max(c.width, 1) }

// segments yields the runs of words between the brackets, and how often a command has each.
func (c repeated) segments(yield func(patterns []string, width int) bool) {
	for i, segment := range strings.Split(strings.ReplaceAll(c.command, "]", "["), "[") {
		width := 1
		if i%2 == 1 {
			width = max(c.width, 1)
		}
		if segment != "" && !yield(strings.Fields(segment), width) {
			return
		}
	}
}

// commands yields the commands of a round. Each round has its own numbers.
func (c repeated) commands(round int) iter.Seq[[]string] {
	first := c.first + round*c.count()
	return func(yield func([]string) bool) {
		for n := first; n < first+c.count(); n += max(c.width, 1) {
			var words []string
			for patterns, width := range c.segments {
				for i := range width {
					words = c.appendWords(words, patterns, n+i)
				}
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
		word = strings.ReplaceAll(word, "<newline>", "\n")
		words = append(words, strings.ReplaceAll(word, "<text>", c.text))
	}
	return words
}

// code returns the same commands in Lua. It needs the variables round and text, and passes each
// reply to the function got.
func (c repeated) code() string {
	if c.lua != "" {
		return c.lua
	}
	variables := strings.NewReplacer("<n>", "' .. n .. '", "<text>", "' .. text .. '", "<noise>", "' .. text .. '")
	loops := ""
	for patterns, width := range c.segments {
		loops += fmt.Sprintf("for n = n, n + %d do\n", width-1)
		for _, word := range patterns {
			expression := strings.TrimPrefix("'"+variables.Replace(word)+"'", "'' .. ")
			loops += "words[#words + 1] = " + strings.TrimSuffix(expression, " .. ''") + "\n"
		}
		loops += "end\n"
	}
	return fmt.Sprintf(`local first = %[1]d + round * %[2]d
		for n = first, first + %[2]d - 1, %[3]d do
			local words = {}
			%[4]s
			got(redis.call(unpack(words)))
		end`, c.first, c.count(), max(c.width, 1), loops)
}

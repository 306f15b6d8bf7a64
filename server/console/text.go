package console

import (
	"fmt"
	"html/template"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/streamd/streamd/resp"
)

// textFuncs are the functions that templates use.
var textFuncs = template.FuncMap{
	"text":       showText,
	"name":       showName,
	"n":          showNumber,
	"when":       showTime,
	"idTime":     idTime,
	"count":      showCount,
	"deliveries": showDeliveries,
	"age":        age,
	"size":       size,
	"escape":     escape,
	"list":       func(parts ...any) []any { return parts },
}

// isText reports whether a rune of n bytes is shown as it is. The joiners are parts of emoji and of
// some scripts.
func isText(r rune, n int) bool {
	return unicode.IsGraphic(r) && (r != utf8.RuneError || n > 1) || r == '\u200c' || r == '\u200d'
}

// eachRun cuts s into runs of text and runs of other bytes. The runes in `also` count as text.
func eachRun(s, also string, visit func(run string, text bool)) {
	start, wasText := 0, true
	for i := 0; i < len(s); {
		r, n := utf8.DecodeRuneInString(s[i:])
		text := r >= ' ' && r < 0x7f || isText(r, n) || r < ' ' && strings.ContainsRune(also, r)
		if text != wasText && i > start {
			visit(s[start:i], wasText)
			start = i
		}
		i, wasText = i+n, text
	}
	if start < len(s) {
		visit(s[start:], wasText)
	}
}

func writeBytes(b *strings.Builder, run string) {
	const hex = "0123456789abcdef"
	for i := range len(run) {
		b.Write([]byte{'\\', 'x', hex[run[i]>>4], hex[run[i]&15]})
	}
}

// escape returns s as text that survives links and forms: a backslash is doubled, and other bytes
// than those of text are written \xHH.
func escape(s string) string {
	var b strings.Builder
	eachRun(s, "", func(run string, text bool) {
		if text {
			b.WriteString(strings.ReplaceAll(run, `\`, `\\`))
		} else {
			writeBytes(&b, run)
		}
	})
	return b.String()
}

// unescape undoes escape. A backslash that escape has not written stays.
func unescape(s string) string {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(s, `\`)
		b.WriteString(before)
		if !found {
			return b.String()
		}
		if len(rest) >= 3 && rest[0] == 'x' {
			if c, err := strconv.ParseUint(rest[1:3], 16, 8); err == nil {
				b.WriteByte(byte(c))
				s = rest[3:]
				continue
			}
		}
		b.WriteByte('\\')
		s = strings.TrimPrefix(rest, `\`)
	}
}

// show returns users' bytes as markup that shows them. Bytes that are no text are written \xHH, and
// are marked, so that they differ from the same letters in the text.
func show(s, also string) template.HTML {
	var b strings.Builder
	eachRun(s, also, func(run string, text bool) {
		if text {
			b.WriteString(template.HTMLEscapeString(run))
			return
		}
		b.WriteString(`<span class="bytes">`)
		writeBytes(&b, run)
		b.WriteString(`</span>`)
	})
	return template.HTML(b.String()) // each part was escaped
}

// showText shows a value with its lines.
func showText(s string) template.HTML { return show(s, "\n\t") }

// nameBytes is how much of a name a page shows.
const nameBytes = 120

// showName shows a name on one line. It leaves out the middle of a long one.
func showName(s string) template.HTML {
	switch {
	case s == "":
		return `<span class="faint">(empty)</span>`
	case len(s) > nameBytes:
		tail := len(s) - nameBytes/4
		for i := 0; i < utf8.UTFMax && !utf8.RuneStart(s[tail]); i++ {
			tail++
		}
		return "<bdi>" + show(cut(s, nameBytes*3/4), "") + "…" + show(s[tail:], "") + "</bdi>"
	}
	return "<bdi>" + show(s, "") + "</bdi>"
}

// cut returns at most n bytes from the beginning of s, and splits no character.
func cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for i := 0; i < utf8.UTFMax-1 && n > 0 && !utf8.RuneStart(s[n]); i++ {
		n--
	}
	return s[:n]
}

// grouped writes a number with commas between its thousands.
func grouped(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// counted writes a number with a noun.
func counted(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return grouped(n) + " " + noun
}

// showNumber shows a number, which the script writes again in the browser's language.
func showNumber(n int64) template.HTML {
	if n == 0 {
		return `<span class="faint">0</span>`
	}
	return template.HTML(`<data value="` + strconv.FormatInt(n, 10) + `">` + grouped(n) + `</data>`)
}

// givenUp is the number of deliveries that XNACK FATAL sets in a group without dead letters.
const givenUp = math.MaxInt64

func showDeliveries(n int64) template.HTML {
	if n == givenUp {
		return `<span class="bad" title="XNACK FATAL">given up</span>`
	}
	return showNumber(n)
}

// showCount shows a number with the words for one thing, or for several.
func showCount(n int64, one, several string) template.HTML {
	if n == 1 {
		several = one
	}
	return showNumber(n) + " " + showText(several)
}

// Ids with a first part between these times are taken for timestamps: the years 2001 to 2286.
const (
	firstTimeMS = 1e12
	lastTimeMS  = 1e13
)

// showTime shows a time in UTC, which the script writes again in the browser's language and zone.
func showTime(ms int64) template.HTML {
	if ms < firstTimeMS || ms >= lastTimeMS {
		return ""
	}
	t := time.UnixMilli(ms).UTC()
	return template.HTML(`<time datetime="` + t.Format(time.RFC3339) + `">` + t.Format(time.DateTime) + ` UTC</time>`)
}

// idTime returns the first part of an id.
func idTime(id string) int64 {
	first, _, _ := strings.Cut(id, "-")
	ms, _ := strconv.ParseInt(first, 10, 64)
	return ms
}

// age writes a duration in its two largest units.
func age(ms int64) string {
	switch s := ms / 1000; {
	case s < 1:
		return fmt.Sprintf("%d ms", max(ms, 0))
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return fmt.Sprintf("%d min %d s", s/60, s%60)
	case s < 86400:
		return fmt.Sprintf("%d h %d min", s/3600, s%3600/60)
	default:
		return fmt.Sprintf("%d d %d h", s/86400, s%86400/3600)
	}
}

// size writes a number of bytes.
func size(n int64) string {
	if n < 1024 {
		return counted(n, "byte")
	}
	f, unit := float64(n)/1024, 0
	for ; f >= 1024; unit++ {
		f /= 1024
	}
	return fmt.Sprintf("%.1f %cB", f, "KMGTPE"[unit])
}

// commandLine writes words as redis-cli reads them. A shell reads them too, unless they have bytes
// that are no text or single quotes.
func commandLine(words []string) string {
	line := make([]string, len(words))
	for i, word := range words {
		plain := func(r rune) bool {
			return r < 0x7f && (unicode.IsLetter(r) || unicode.IsDigit(r)) || strings.ContainsRune("-_:./@+=%{}", r)
		}
		switch {
		case word != "" && strings.TrimFunc(word, plain) == "":
			line[i] = word
		case escape(word) == word && !strings.Contains(word, "'"):
			line[i] = "'" + word + "'"
		default:
			line[i] = resp.Quote([]byte(word))
		}
	}
	return strings.Join(line, " ")
}

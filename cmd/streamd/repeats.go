package main

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"time"
)

const (
	// repeatsWithin is how long repetitions of a logged line are counted instead of logged.
	repeatsWithin = time.Minute
	// maxRepeats bounds the number of remembered lines. Lines beyond this limit are always logged.
	maxRepeats = 1000
)

// repeats logs a line once, and a minute later logs how often the line was repeated. So a node that
// is down all night causes one line a minute instead of fifty.
type repeats struct {
	slog.Handler
	prefix string // text of WithAttrs and WithGroup, which is part of the key
	seen   *repeatsSeen
}

// repeatsSeen holds the recently logged lines. A handler shares it with the handlers that its
// WithAttrs and WithGroup return.
type repeatsSeen struct {
	mu    sync.Mutex // guards lines
	lines map[string]*repeatedLine
}

type repeatedLine struct {
	handler slog.Handler
	last    slog.Record
	count   int // repetitions since the line was logged
}

func newRepeats(h slog.Handler) *repeats {
	return &repeats{Handler: h, seen: &repeatsSeen{lines: map[string]*repeatedLine{}}}
}

// measured matches the parts that may differ between repetitions: durations, and named numbers such
// as term=7.
var measured = regexp.MustCompile(`=\d+\b|\b\d+(\.\d+)?(ns|µs|ms|s|m|h)\b`)

// key returns the same text for records that count as repetitions. Below the warning level, records
// count as repetitions only if their numbers are equal too.
func (h *repeats) key(r *slog.Record) string {
	var b strings.Builder
	b.WriteString(h.prefix)
	b.WriteString(r.Level.String())
	trouble := r.Level >= slog.LevelWarn
	add := func(text string) {
		b.WriteByte(0)
		if trouble {
			text = measured.ReplaceAllString(text, "#")
		}
		b.WriteString(text)
	}
	add(r.Message)
	r.Attrs(func(a slog.Attr) bool {
		switch a.Value.Kind() {
		case slog.KindInt64, slog.KindUint64, slog.KindFloat64, slog.KindDuration, slog.KindTime:
			if trouble {
				return true
			}
		}
		add(a.Key)
		add(a.Value.String())
		return true
	})
	return b.String()
}

// Handle logs r, or counts it as a repetition.
func (h *repeats) Handle(ctx context.Context, r slog.Record) error {
	key, s := h.key(&r), h.seen
	s.mu.Lock()
	line := s.lines[key]
	if line != nil {
		line.last, line.count = r.Clone(), line.count+1
		s.mu.Unlock()
		return nil
	}
	if len(s.lines) < maxRepeats {
		s.lines[key] = &repeatedLine{handler: h.Handler}
		time.AfterFunc(repeatsWithin, func() { s.logCount(key) })
	}
	s.mu.Unlock()
	return h.Handler.Handle(ctx, r)
}

// logCount logs how often a line was repeated. If it was not repeated, logCount forgets the line.
func (s *repeatsSeen) logCount(key string) {
	s.mu.Lock()
	line := s.lines[key]
	if line == nil || line.count == 0 {
		delete(s.lines, key)
		s.mu.Unlock()
		return
	}
	r := line.last
	r.AddAttrs(slog.Int("repeated", line.count))
	line.count = 0
	time.AfterFunc(repeatsWithin, func() { s.logCount(key) })
	s.mu.Unlock()
	_ = line.handler.Handle(context.Background(), r) // slog.Logger ignores errors as well
}

// flush logs the repetitions that were only counted so far.
func (h *repeats) flush() {
	s := h.seen
	s.mu.Lock()
	var left []string
	for key, line := range s.lines {
		if line.count > 0 {
			left = append(left, key)
		}
	}
	s.mu.Unlock()
	for _, key := range left {
		s.logCount(key)
	}
}

// WithAttrs returns a handler that adds attrs to each record.
func (h *repeats) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := *h
	c.Handler = h.Handler.WithAttrs(attrs)
	for _, a := range attrs {
		c.prefix += a.String() + "\x00"
	}
	return &c
}

// WithGroup returns a handler whose further attributes are in a group.
func (h *repeats) WithGroup(name string) slog.Handler {
	if name == "" {
		return h
	}
	c := *h
	c.Handler = h.Handler.WithGroup(name)
	c.prefix += name + ".\x00"
	return &c
}

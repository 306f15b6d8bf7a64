package settings

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/streamd/streamd/internal/textfile"
	"github.com/streamd/streamd/resp"
)

// ErrNoFile is answered to CONFIG REWRITE by a server started without a configuration file.
const ErrNoFile resp.Error = "ERR The server is running without a config file"

const rewriteMark = "# Written by CONFIG REWRITE"

// Rewrite writes the values in force to the configuration file. Comments, order and the lines that still say what is in force
// stay as they are, and so do the files that it includes; what neither says is added at its end. What was for this start alone is left out.
// Without users, or with nil, the lines about users stay too. Users can be left out because release 0.1.0 had no such argument; only the first
// counts.
func (s *Settings) Rewrite(users ...*Users) error {
	if s.file == "" {
		return ErrNoFile
	}
	var inForce *Users
	if len(users) > 0 {
		inForce = users[0]
	}
	if err := s.rewrite(inForce); err != nil {
		reason := err
		for errors.Unwrap(reason) != nil {
			reason = errors.Unwrap(reason) // the system's own words, as Redis shows them
		}
		return resp.Error("ERR Rewriting config file: " + reason.Error())
	}
	s.wroteSource = s.Source() != ""
	return nil
}

func (s *Settings) rewrite(users *Users) error {
	file, err := filepath.EvalSymlinks(s.file) // a link stays one
	if err != nil {
		return err
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, err := textfile.Decode(data)
	if err != nil {
		return err
	}
	mode := os.FileMode(0o600)
	if info, err := os.Stat(file); err == nil {
		mode = info.Mode().Perm()
	}
	text := s.rewritten(before)
	if users != nil {
		if text, err = s.rewriteUsers(users, text); err != nil {
			return err
		}
	}
	return ReplaceFile(file, text, mode)
}

// rewriteUsers brings what a text says about users up to date.
func (s *Settings) rewriteUsers(users *Users, text string) (string, error) {
	var elsewhere []UserLine
	for _, u := range s.said(text).users {
		if file, _, _ := strings.Cut(strings.TrimPrefix(u.Where, s.file), ":"); file != "" {
			elsewhere = append(elsewhere, u)
		}
	}
	lines, err := users.rewrite(strings.Split(strings.TrimSuffix(text, "\n"), "\n"), elsewhere)
	return strings.Join(lines, "\n") + "\n", err
}

// ReplaceFile gives a file another text: whoever reads it, and a crash, finds the old or the new one. A symbolic link stays one.
func ReplaceFile(path, text string, mode os.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	dir := filepath.Dir(path)
	temporary, err := os.CreateTemp(dir, filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temporary.Name()) }() // gone already when all went well
	_, err = temporary.WriteString(text)
	err = errors.Join(err, temporary.Chmod(mode), temporary.Sync(), temporary.Close())
	if err != nil {
		return err
	}
	if err := os.Rename(temporary.Name(), path); err != nil {
		return err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// rewritten is the file's text brought up to date.
func (s *Settings) rewritten(data string) string {
	lines := s.updated(strings.Split(strings.TrimSuffix(data, "\n"), "\n"))
	said := s.said(strings.Join(lines, "\n"))
	marked := strings.Contains(data, rewriteMark)
	for i := range s.rows {
		if said.values[i] == s.values[i] || s.rows[i].When == Once {
			continue
		}
		if !marked {
			lines = append(lines, "", rewriteMark)
			marked = true
		}
		if r := &s.rows[i]; (r.Kind == Save || r.Name == "backup-recipient") && said.values[i] != "" && s.values[i] != "" {
			lines = append(lines, r.Name+` ""`) // or it would add to those before
		}
		lines = append(lines, s.line(i))
	}
	return strings.TrimPrefix(strings.Join(lines, "\n"), "\n") + "\n"
}

// updated changes the lines that say something else than what is in force.
func (s *Settings) updated(lines []string) []string {
	said := s.said(strings.Join(lines, "\n"))
	written := make([]bool, len(s.rows))
	var out []string
	for _, line := range lines {
		words, comment, err := splitLine(line)
		i, known := -1, false
		if err == nil && len(words) > 0 {
			i, known = s.index[strings.ToLower(words[0])]
		}
		switch {
		case !known || said.values[i] == s.values[i] || s.rows[i].When == Once:
			out = append(out, line)
		case s.rows[i].Name == "requirepass" && s.values[i] == "": // a user line may have the password
		case !written[i]:
			updated := s.line(i)
			if comment != "" {
				updated += " " + strings.TrimRight(comment, " \t\r")
			}
			if strings.HasSuffix(line, "\r") {
				updated += "\r"
			}
			out = append(out, updated)
		}
		if known {
			written[i] = true
		}
	}
	return out
}

// said returns the settings that a text alone gives, with all that it includes; lines that cannot be read count for nothing.
func (s *Settings) said(text string) *Settings {
	l := newLoader()
	if info, err := os.Stat(s.file); err == nil {
		l.reading = append(l.reading, info)
	}
	l.text(s.file, []byte(text))
	l.restoredSettings(s.Dir())
	l.s.defaultSaves()
	return l.s
}

// line is row i as a line of a configuration file.
func (s *Settings) line(i int) string {
	r, value := &s.rows[i], s.values[i]
	switch {
	case value == "":
		return r.Name + ` ""`
	case r.Kind == String && strings.ContainsFunc(value, func(c rune) bool { return c <= ' ' || c == '"' || c == '\'' || c == '\\' || c == '#' || c >= 0x7f }):
		return r.Name + " " + resp.Quote([]byte(value))
	}
	return r.Name + " " + value
}

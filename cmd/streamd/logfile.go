package main

import (
	"os"
	"sync"

	"github.com/streamd/streamd/aof"
)

// logFile is a log file that may be rotated: if it was renamed or removed, the next line goes to a
// new file with the old name.
type logFile struct {
	path string
	mu   sync.Mutex // guards file, because loops, groups and connections log at the same time
	file *os.File
}

func openLogFile(path string) (*logFile, error) {
	file, err := appendTo(path)
	if err != nil {
		return nil, err
	}
	return &logFile{path: path, file: file}, nil
}

func appendTo(path string) (*os.File, error) {
	_, missing := os.Stat(path)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil && missing != nil {
		aof.GiveAway(file)
	}
	return file, err
}

// Write implements io.Writer. If the disk is full, the line is lost. Later lines are still
// attempted.
func (l *logFile) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, err := os.Stat(l.path)
	if was, e := l.file.Stat(); err != nil || e != nil || !os.SameFile(now, was) {
		l.replace()
	}
	return l.file.Write(line)
}

// reopen opens the log file again, even if the path still seems to name the open file. This is
// needed after a remount of its file system, for example.
func (l *logFile) reopen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replace()
}

// replace opens the file again. If that fails, it keeps the old one. The caller holds mu.
func (l *logFile) replace() {
	if file, err := appendTo(l.path); err == nil {
		_ = l.file.Close()
		l.file = file
	}
}

func (l *logFile) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.file.Close() // an error cannot be reported anywhere else
}

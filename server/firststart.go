package server

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/follow"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/origin"
)

// filesOfRedis returns the names of the files that a Redis has left in the data directory. data
// reports whether they include a dump or an append-only log.
func (s *Server) filesOfRedis() (names []string, data bool) {
	o := s.settings.SourceFiles()
	entries, err := os.ReadDir(s.settings.Dir())
	if err != nil {
		return nil, false // opening the log reports it
	}
	var others []string
	for _, e := range entries {
		switch name := e.Name(); {
		case name == o.AppendDirname && isFreshDir(filepath.Join(s.settings.Dir(), name)):
			names = append(names, name)
		case name == o.DBFilename, name == o.AppendDirname, name == o.AppendFilename:
			names, data = append(names, name), true
		case strings.HasPrefix(name, "temp-"): // left by a Redis that was killed while it saved
			names = append(names, name)
		case strings.HasPrefix(name, o.DBFilename), strings.HasPrefix(name, o.AppendDirname), strings.HasPrefix(name, o.AppendFilename+"."):
			names = append(names, name) // a copy, such as dump.rdb.bak
		case !strings.HasSuffix(name, ".log") && !strings.HasSuffix(name, ".snap"):
			others = append(others, name)
		}
	}
	if data { // the directory is that of a Redis, which ignores all other files
		names = append(names, others...)
	}
	return names, data
}

// isFreshDir reports whether a directory is empty, apart from hidden and unfinished files.
func isFreshDir(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return !strings.HasPrefix(e.Name(), "temp-") && !strings.HasPrefix(e.Name(), ".") && e.Name() != "lost+found"
	})
}

// sourceFiles are the Redis data files that the server loads at startup.
type sourceFiles struct {
	*origin.Files
	again bool // an earlier start has loaded a part of them
}

// findSource returns the files that a Redis has left in the data directory, or nil if there is
// nothing to load. fresh means that the directory contained no streamd data. Call findSource before
// anything is written to the log, so that the directory is still fresh after an error.
func (s *Server) findSource(m *machine.Machine, fresh bool) (*sourceFiles, error) {
	_, data := s.filesOfRedis()
	again := follow.LoadsFiles(m)
	if !again && (!fresh || !data || s.settings.Source() != "") {
		return nil, nil
	}
	dir, o := s.settings.Dir(), s.settings.SourceFiles()
	files, err := origin.Open(dir, origin.FileOptions{
		AppendOnly:       o.AppendOnly,
		DBFilename:       o.DBFilename,
		AppendFilename:   o.AppendFilename,
		AppendDirname:    o.AppendDirname,
		CorruptTailBytes: s.settings.CorruptTailBytes(),
	})
	if err != nil && again {
		return nil, fmt.Errorf("the last start did not finish loading the files of a Redis. Put them back, or empty %s: %w", dir, err)
	}
	if err != nil {
		return nil, s.unreadable(err)
	}
	return &sourceFiles{files, again}, nil
}

// unreadable returns the startup error for Redis files that cannot be loaded.
func (s *Server) unreadable(err error) error {
	return fmt.Errorf("%s has files that are not streamd's, and they cannot be loaded as those of a Redis: %w. "+
		"Give the server another dir to start without them", s.settings.Dir(), err)
}

// copySource loads the files that findSource has found. If files is nil, it resumes following a
// running Redis, if there is one to follow.
func (s *Server) copySource(files *sourceFiles) error {
	if files == nil {
		s.executor.ResumeSource()
		return nil
	}
	dir, names := s.settings.Dir(), slices.Clone(files.Names())
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	if files.again {
		s.logger.Warn("the last start did not finish loading the files of a Redis; loading them again",
			"dir", dir, "files", names)
	} else {
		s.logger.Info("loading the files of a Redis, which stay as they are", "dir", dir, "files", names)
	}
	outcome := s.executor.LoadFiles(files.Files)
	quiet := s.answerSoon()
	defer quiet()
	select {
	case err := <-outcome:
		if err != nil {
			return s.unreadable(err)
		}
		if left := files.LeftOut(); left != "" {
			s.logger.Warn("the end of the Redis's log was incomplete", "left_out", left)
		}
		return nil
	case <-s.stop:
		return ErrStopped
	}
}

package nextstart

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/internal/textfile"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

const (
	editGrace    = time.Second / 2 // an editor may be writing the file
	renewalGrace = time.Minute     // a certificate and its key are replaced one after the other
)

// failure is a reason why a start would fail.
type failure struct {
	problem, advice string
	grace           time.Duration // how long it must last to be a finding
	details         []any         // attributes for the log
}

// load reads the files as a start does, and returns the first failure.
func (w *Watch) load() *failure {
	w.users = nil
	next, err := w.Read()
	if err != nil {
		if w.next != nil { // a typo must not hide an edited aclfile
			w.users, _ = session.ConfiguredUsers(w.Commands, w.next)
		}
		return fileFailure(cmp.Or(w.Node.Settings.File(), "the configuration"), err)
	}
	w.next = next
	w.paths = pathsOf(next)
	users, err := session.ConfiguredUsers(w.Commands, next)
	if err != nil {
		return fileFailure(cmp.Or(next.ACLFile(), "requirepass"), err)
	}
	w.users = users
	if o := next.TLS(); next.TLSPort() != 0 {
		if _, err := certs.Open(o, w.Node.Logger); err != nil {
			return certificateFailure(strings.TrimSuffix(o.Cert+" or "+o.ClientCert, " or "), err)
		}
	}
	if cert, key, authority := next.ClusterTLS(); cert != "" {
		if _, err := peer.OpenTLS(cert, key, authority); err != nil {
			return certificateFailure(cert, err)
		}
	}
	return nil
}

func fileFailure(file string, err error) *failure {
	const advice = "correct it before any restart"
	var at *textfile.PlaceError
	if errors.As(err, &at) {
		return &failure{at.Place + " has an error", advice, editGrace, nil}
	}
	return &failure{file + " cannot be used", advice + "; the server's log has the reason", editGrace, []any{"err", err}}
}

func certificateFailure(file string, err error) *failure {
	return &failure{
		problem: "the certificate " + file + " cannot be loaded with its key and authority",
		advice:  "put the matching files in place before any restart; the server's log has the reason",
		grace:   renewalGrace,
		details: []any{"err", err},
	}
}

// pathsOf returns the paths and patterns that a start with these settings reads. Some are empty.
func pathsOf(st *settings.Settings) []string {
	o := st.TLS()
	cert, key, authority := st.ClusterTLS()
	return slices.Concat(st.Origin().Paths, []string{
		st.ACLFile(), filepath.Join(st.Dir(), settings.RestoredSettings), filepath.Join(st.Dir(), settings.RestoredUsers),
		o.Cert, o.Key, o.ClientCert, o.ClientKey, o.Authority, o.AuthorityDir, cert, key, authority,
	})
}

// stamp changes with the content, the owner and the permissions of a file.
type stamp unix.Stat_t

// isPipe also counts sockets and devices, such as a terminal.
func (s stamp) isPipe() bool {
	return s.Mode&unix.S_IFMT != unix.S_IFREG && s.Mode&unix.S_IFMT != unix.S_IFDIR
}

// stampsOf leaves out missing files.
func stampsOf(paths []string) (list []stamp) {
	for _, path := range paths {
		files := []string{path}
		if strings.ContainsAny(path, "*?[") {
			matches, _ := filepath.Glob(strings.ReplaceAll(path, "[!", "[^")) // load reports a bad pattern
			files = append(files, matches...)
		}
		for _, file := range files {
			var s unix.Stat_t
			if file != "" && unix.Stat(file, &s) == nil {
				list = append(list, stamp{Ino: s.Ino, Mode: s.Mode, Size: s.Size, Ctim: s.Ctim})
			}
		}
	}
	return list
}

package command

import (
	"net"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/migrate"
)

const (
	errKeysTwice resp.Error = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
	// migrateTimeout is the timeout of a MIGRATE that gives none.
	migrateTimeout = time.Second
)

func migrateRow() Spec {
	does := KeyRW | KeyAccess | KeyDelete
	return Spec{
		Name:  "migrate",
		Arity: -6,
		Flags: Write | MovableKeys,
		Cats:  CatDangerous,
		Since: "2.6.0",
		Keys: []KeySpec{
			{Index: 3, Step: 1, Flags: does, Span: func(args [][]byte) (first, end int) {
				if len(args[3]) == 0 && keysOption(args) > 0 {
					return 0, 0
				}
				return 3, 4
			}},
			{Keyword: "KEYS", StartFrom: -2, Last: -1, Step: 1, Flags: does | KeyIncomplete, Span: func(args [][]byte) (first, end int) {
				if at := keysOption(args); at > 0 {
					return at + 1, len(args)
				}
				return 0, 0
			}},
		},
		Tips: []string{"nondeterministic_output"},
		Args: `host port <key | ""> destination-db timeout [COPY] [REPLACE] ` +
			`[AUTH password | AUTH2 username password] [KEYS key [key ...]]`,
		Summary:    "Copies keys to another server, then deletes them here; with COPY they stay.",
		Complexity: "O(N) for N bytes",
		Secrets:    migrateSecrets,
		Audit:      &Audit{},
		Step:       StepMigrate,
	}
}

// keysOption returns the index of KEYS in a MIGRATE, 0 if it is missing.
func keysOption(args [][]byte) int {
	for c := ReadArgs(args, 6); c.More(); {
		switch {
		case c.Keyword("COPY", 0), c.Keyword("REPLACE", 0):
		case c.Keyword("AUTH", 1):
			c.Next()
		case c.Keyword("AUTH2", 2):
			c.Next()
			c.Next()
		case c.Keyword("KEYS", 1):
			return c.at - 1
		default:
			return 0
		}
	}
	return 0
}

// ParseMigrate parses a MIGRATE. The result does not share the memory of args.
func ParseMigrate(args [][]byte) (m migrate.Order, err error) {
	m = migrate.Order{Addr: net.JoinHostPort(string(args[1]), string(args[2])), Timeout: migrateTimeout, Keys: []string{string(args[3])}}
	for c := ReadArgs(args, 6); c.More(); {
		switch {
		case c.Keyword("COPY", 0):
			m.Copy = true
		case c.Keyword("REPLACE", 0):
			m.Replace = true
		case c.Keyword("AUTH", 1):
			m.Login = []string{string(c.Next())}
		case c.Keyword("AUTH2", 2):
			m.Login = []string{string(c.Next()), string(c.Next())}
		case c.Keyword("KEYS", 0):
			if len(args[3]) > 0 {
				return m, errKeysTwice
			}
			for m.Keys = nil; c.More(); {
				m.Keys = append(m.Keys, string(c.Next()))
			}
		default:
			return m, resp.ErrSyntax
		}
	}
	timeoutMS, ok := resp.ParseInt(args[5])
	if !ok {
		return m, resp.ErrNotInteger
	}
	if m.DB, ok = resp.ParseInt(args[4]); !ok {
		return m, resp.ErrNotInteger
	}
	if timeoutMS > 0 {
		m.Timeout = time.Duration(min(timeoutMS, int64(24*time.Hour/time.Millisecond))) * time.Millisecond
	}
	return m, nil
}

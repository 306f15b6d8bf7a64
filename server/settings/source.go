package settings

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/certs"
)

// sourceRows are the settings for a Redis or Valkey that this server copies.
func sourceRows() []Row {
	return []Row{
		{
			Name:  "replicaof",
			Alias: "slaveof",
			Kind:  Master,
			When:  AtStart,
			Doc: "Host and port of a Redis or Valkey whose keys this server copies, and goes on copying. " +
				"Clients may only read meanwhile. REPLICAOF changes it.",
		},
		{Name: "import-user", Kind: String, Doc: "User to log in as at the `replicaof` source, with `import-pass`; empty: `default`."},
		{
			Name: "import-pass",
			Kind: String,
			Doc: "Password for the `replicaof` source. Empty: " +
				"a single server takes `masteruser` and `masterauth`, a node of a cluster does not log in.",
		},
		{
			Name:    "tls-replication",
			Kind:    Bool,
			Default: "no",
			Doc: "Connect to the `replicaof` source with TLS, " +
				"and present the certificate in `tls-client-cert-file` or `tls-cert-file`.",
		},
		{
			Name: "import-cacert",
			Kind: String,
			Doc: "CA certificates to verify the `replicaof` source with: " +
				"a PEM file, or the text of one. Empty: `tls-ca-cert-file`, or else those of the system.",
		},
		{
			Name: "import-cert",
			Kind: String,
			Doc:  "Client certificate for the `replicaof` source, instead of this server's own: a PEM file, or the text of one.",
		},
		{Name: "import-key", Kind: String, Doc: "Private key of `import-cert`: a PEM file, or the text of one."},
		{
			Name: "import-sni",
			Kind: String,
			Doc: "Name that the certificate of the `replicaof` source must have; empty: " +
				"its host. With `tls-ca-cert-file` as the authority, any name will do.",
		},
		{
			Name:    "import-insecure",
			Kind:    Bool,
			Default: "no",
			Doc:     "Accept any certificate from the `replicaof` source, unless a CA is set.",
		},
		{
			Name:    "repl-timeout",
			Kind:    Int,
			Default: "60",
			Min:     1,
			Max:     maxInt,
			Doc:     "Seconds of silence after which the connection to the `replicaof` source counts as broken.",
		},
		{
			Name:    "import-accept-skipped",
			Kind:    Bool,
			Default: "no",
			When:    AtStart,
			Doc:     "Let a first start succeed although keys or commands in the files of a Redis are left out.",
		},
		{
			Name:    "aof-load-corrupt-tail-max-size",
			Kind:    Memory,
			Default: "0",
			Max:     maxLong,
			Doc:     "Bytes at the end of the log of a Redis that a first start ignores if they are damaged.",
		},
	}
}

// checkSource returns an error if the source cannot be followed.
func (s *Settings) checkSource() error {
	source := s.Source()
	if source == "" {
		return nil
	}
	words := strings.Fields(source)
	if len(words) != 2 {
		return fmt.Errorf("replicaof %s: give a host and a port", source)
	}
	if port, ok := resp.ParseInt([]byte(words[1])); !ok || port < 1 || port > 65535 {
		return fmt.Errorf("replicaof %s: give a host and a port", source)
	}
	if s.ClusterEnabled() {
		return errors.New("replicaof " + source + ": a cluster takes its source from the command, " +
			"not from the settings of its nodes. Type `streamd import HOST:PORT --to NODE --follow`")
	}
	return nil
}

// Source returns the host and port of the server that this one follows, with a blank between them.
// "" means none.
func (s *Settings) Source() string { return s.text("replicaof") }

// SetSource changes what Source returns, as REPLICAOF does.
func (s *Settings) SetSource(source string) { s.store(s.index["replicaof"], source) }

// SourceLogin returns the user and password for the source. An empty user means the default user,
// and an empty password means that there is none. In a cluster, masterauth is for other nodes and
// must not reach the source.
func (s *Settings) SourceLogin() (user, pass string) {
	if pass = s.text("import-pass"); pass != "" || s.ClusterEnabled() {
		return s.text("import-user"), pass
	}
	return s.text("masteruser"), s.text("masterauth")
}

// SourceTimeout returns how long the source may be silent.
func (s *Settings) SourceTimeout() time.Duration {
	seconds, _ := resp.ParseInt([]byte(s.text("repl-timeout")))
	return time.Duration(seconds) * time.Second
}

// SourceTLS reports whether the connection to the source is encrypted.
func (s *Settings) SourceTLS() bool { return s.text("tls-replication") == "yes" }

// AcceptsSkipped reports whether a first start may leave out keys or commands.
func (s *Settings) AcceptsSkipped() bool { return s.text("import-accept-skipped") == "yes" }

// CorruptTailBytes returns how long a damaged end of the log of a Redis may be.
func (s *Settings) CorruptTailBytes() int64 {
	n, _ := strconv.ParseInt(s.text("aof-load-corrupt-tail-max-size"), 10, 64)
	return n
}

// SourceCerts returns the TLS settings that apply only to the source.
func (s *Settings) SourceCerts() certs.Source {
	return certs.Source{
		Authority: s.text("import-cacert"), Cert: s.text("import-cert"), Key: s.text("import-key"),
		Name: s.text("import-sni"), Insecure: s.text("import-insecure") == "yes",
	}
}

// SourceConfigured reports whether the next start may find replicaof: this start did, or CONFIG
// REWRITE has written it.
func (s *Settings) SourceConfigured() bool { return s.given("replicaof") || s.wroteSource }

// SourceFiles says how a Redis with these settings names its files.
type SourceFiles struct {
	AppendOnly                                bool // somebody has set appendonly yes, which is not Redis's default
	DBFilename, AppendFilename, AppendDirname string
}

// SourceFiles returns the names of the files that a Redis may have left in Dir.
func (s *Settings) SourceFiles() SourceFiles {
	return SourceFiles{s.given("appendonly") && s.AppendOnly(), s.text("dbfilename"), s.text("appendfilename"), s.text("appenddirname")}
}

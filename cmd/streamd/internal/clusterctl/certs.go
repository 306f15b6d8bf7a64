package clusterctl

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

// Certs says which certificates to make.
type Certs struct {
	Nodes   []string // names by which the nodes of a cluster know each other
	Hosts   []string // where clients with TLS find servers: one certificate for all of them
	Clients []string // users
	Renew   bool     // replace their files, and never make an authority
}

const (
	// The authority's files.
	AuthorityCert = "ca.crt"
	AuthorityKey  = "ca.key"
	// ServerCert is the name of the servers' certificate.
	ServerCert = "server"
	// DefaultCertCluster is the name of a cluster in a new directory.
	DefaultCertCluster = "streamd"
)

// certName matches the names that cluster.Authority.Issue accepts. Names are checked before
// anything is written.
var certName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// CertFlags are the flags of a node that has its certificate in dir.
func CertFlags(dir, node string) []string {
	return []string{
		"--cluster-tls-cert-file", filepath.Join(dir, node+".crt"),
		"--cluster-tls-key-file", filepath.Join(dir, node+".key"),
		"--cluster-tls-ca-file", filepath.Join(dir, AuthorityCert),
	}
}

// check returns an error unless all files may be written.
func (c *Certs) check(dir, name string) error {
	if name != "" && !certName.MatchString(name) {
		return cli.Usagef("%q cannot be the name of a cluster: letters, digits, - and _ only, at most 64", name)
	}
	names := slices.Concat(c.Nodes, c.Clients)
	taken := []string{"ca"}
	if len(c.Hosts) > 0 {
		taken = append(taken, ServerCert)
	}
	for i, one := range names {
		if !certName.MatchString(one) {
			return cli.Usagef("%q cannot be the name of a node or client: letters, digits, - and _ only, at most 64", one)
		}
		if slices.Contains(taken, one) || slices.Contains(names[:i], one) {
			return cli.Usagef("%q cannot be the name of a node or client here: "+
				"another certificate uses the same file names", one)
		}
	}
	for _, one := range append(names, taken[1:]...) {
		switch file := existingFile(dir, one); {
		case file != "" && !c.Renew:
			return fmt.Errorf("%s exists already, and is not replaced without --renew", file)
		case file == "" && c.Renew && existingFile(dir, "ca") != "":
			return fmt.Errorf("%s has no certificate %s: check the name, or leave out --renew", dir, one)
		}
	}
	return nil
}

// existingFile returns the path of the certificate or the key with this name, or "".
func existingFile(dir, name string) string {
	for _, suffix := range []string{".crt", ".key"} {
		file := filepath.Join(dir, name+suffix)
		if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
			return file
		}
	}
	return ""
}

// openAuthority loads the authority of a directory, or makes one if both its files are missing.
func (c *Certs) openAuthority(dir, name string, now time.Time) (*peer.Authority, error) {
	authority, err := peer.LoadAuthority(dir)
	switch {
	case c.Renew && err != nil:
		return nil, fmt.Errorf("%w: --renew needs the --dir in which the certificates were made", err)
	case c.Renew:
		return authority, authority.BeginRenewal(now)
	case !errors.Is(err, fs.ErrNotExist):
		return authority, err
	}
	for _, file := range []string{AuthorityCert, AuthorityKey} {
		if _, missing := os.Lstat(filepath.Join(dir, file)); missing == nil {
			return nil, fmt.Errorf("%w: put that file back, or give another --dir for a new authority", err)
		}
	}
	if authority, err = peer.NewAuthority(name, now); err != nil {
		return nil, err
	}
	return authority, authority.Save(dir)
}

// Make adds the certificates to dir. name is that of the cluster, or "".
func (c *Certs) Make(dir, name string, now time.Time) error {
	if err := c.check(dir, name); err != nil {
		return err
	}
	authority, err := c.openAuthority(dir, cmp.Or(name, DefaultCertCluster), now)
	if err != nil {
		return fmt.Errorf("authority in %s: %w", dir, err)
	}
	if name == "" && len(c.Nodes) > 0 {
		names := authority.Clusters(dir)
		if len(names) > 1 {
			return cli.Usagef("%s has certificates of the clusters %s: choose one with --cluster",
				dir, strings.Join(names, ", "))
		}
		name = append(names, DefaultCertCluster)[0]
	}
	for _, node := range c.Nodes {
		if err := authority.SaveNode(dir, node, name, node, now); err != nil {
			return err
		}
	}
	if len(c.Hosts) > 0 {
		if err := authority.SaveServer(dir, ServerCert, c.Hosts, now); err != nil {
			return err
		}
	}
	for _, user := range c.Clients {
		if err := authority.SaveClient(dir, user, now); err != nil {
			return err
		}
	}
	return nil
}

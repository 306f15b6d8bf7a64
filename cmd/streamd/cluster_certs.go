package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster/peer"
)

// certsWanted says which certificates to make.
type certsWanted struct {
	nodes   []string // by which nodes of a cluster know each other
	hosts   []string // where clients with TLS find servers: one certificate for all of them
	clients []string // users
}

func certsCommand() *cobra.Command {
	var dir, name string
	var want certsWanted
	cmd := &cobra.Command{
		Use:   "certs [NODE...]",
		Short: "Make certificates for nodes, for the port with TLS and for clients, and an authority that signs them",
		Long: `certs makes an authority and certificates of it, in files of a directory. Run again with other names it adds some, with the authority
and for the cluster that are there. It replaces nothing.

For each NODE it makes one by which the nodes of a cluster know each other; the names are those of --cluster-name. With --server it makes one
that servers show to clients (tls-port), with --client one for each client, whose name may be the user that it logs in as
(tls-auth-clients-user CN).

The authority is meant for tests and small installations: whoever has ca.key can make nodes and clients. Others can be used as well: a
node's certificate has the URI streamd://CLUSTER/NODE among its alternative names.`,
		Example: `  streamd cluster certs --server localhost,127.0.0.1 --client alice
  streamd cluster certs a b c
  streamd cluster certs --dir /etc/streamd/certs --cluster orders --server 10.0.0.1,10.0.0.2,10.0.0.3 n1 n2 n3`,
		RunE: func(cmd *cobra.Command, nodes []string) error {
			if want.nodes = nodes; len(nodes)+len(want.hosts)+len(want.clients) == 0 {
				return usageError{errors.New("name nodes, or give --server or --client")}
			}
			if err := want.make(dir, name, time.Now()); err != nil {
				return err
			}
			want.tell(cmd.OutOrStdout(), dir)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "certs", "directory for the files; made when missing")
	cmd.Flags().StringVar(&name, "cluster", "", "name of the cluster (default: that of the certificates in --dir, or "+defaultCertCluster+")")
	cmd.Flags().StringSliceVar(&want.hosts, "server", nil, "make "+serverCert+".crt, for servers that clients with TLS find by these names and addresses: `HOST,...`")
	cmd.Flags().StringSliceVar(&want.clients, "client", nil, "make a certificate for each of these clients: `USER,...`")
	return cmd
}

// tell says what to do with the files.
func (c *certsWanted) tell(w io.Writer, dir string) {
	in := func(file string) string { return filepath.Join(dir, file) }
	var b strings.Builder
	fmt.Fprintf(&b, "%s signs with %s; no server needs the latter.\n", in(authorityCert), in(authorityKey))
	if len(c.nodes) > 0 {
		b.WriteString("Start each node with its own:\n")
		for _, node := range c.nodes {
			fmt.Fprintf(&b, "  streamd --cluster --cluster-name %s %s\n", node, strings.Join(certFlags(dir, node), " "))
		}
	}
	if len(c.hosts) > 0 {
		fmt.Fprintf(&b, "Have a server speak TLS with:\n  --tls-port 6380 --tls-cert-file %s --tls-key-file %s --tls-ca-cert-file %s\n",
			in(serverCert+".crt"), in(serverCert+".key"), in(authorityCert))
	}
	if len(c.clients) > 0 {
		b.WriteString("Connect with:\n")
		for _, user := range c.clients {
			fmt.Fprintf(&b, "  redis-cli -p 6380 --tls --cacert %s --cert %s --key %s\n", in(authorityCert), in(user+".crt"), in(user+".key"))
		}
	}
	_, _ = io.WriteString(w, b.String()) // the files are there, whoever reads this
}

const (
	// The authority's files.
	authorityCert = "ca.crt"
	authorityKey  = "ca.key"
	// serverCert is what the certificate for servers is called.
	serverCert = "server"
	// defaultCertCluster is the name of a cluster in a new directory.
	defaultCertCluster = "streamd"
)

// certName is what cluster.Authority.Issue takes. It is checked before anything is written.
var certName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// certFlags are the flags of a node that has its certificate in dir.
func certFlags(dir, node string) []string {
	return []string{
		"--cluster-tls-cert-file", filepath.Join(dir, node+".crt"),
		"--cluster-tls-key-file", filepath.Join(dir, node+".key"),
		"--cluster-tls-ca-file", filepath.Join(dir, authorityCert),
	}
}

// makeCerts adds certificates of nodes to dir.
func makeCerts(dir, name string, nodes []string, now time.Time) error {
	return (&certsWanted{nodes: nodes}).make(dir, name, now)
}

// check looks whether all files may be written.
func (c *certsWanted) check(dir, name string) error {
	if name != "" && !certName.MatchString(name) {
		return usageError{fmt.Errorf("%q cannot be the name of a cluster: letters, digits, - and _ only, at most 64", name)}
	}
	names := slices.Concat(c.nodes, c.clients)
	taken := []string{"ca"}
	if len(c.hosts) > 0 {
		taken = append(taken, serverCert)
	}
	for i, one := range names {
		if !certName.MatchString(one) {
			return usageError{fmt.Errorf("%q cannot be the name of a node or client: letters, digits, - and _ only, at most 64", one)}
		}
		if slices.Contains(taken, one) || slices.Contains(names[:i], one) {
			return usageError{fmt.Errorf("%q cannot be the name of a node or client here: its files would be those of another certificate", one)}
		}
	}
	for _, one := range append(names, taken[1:]...) {
		for _, file := range []string{one + ".crt", one + ".key"} {
			if _, err := os.Lstat(filepath.Join(dir, file)); !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s exists already, and is not replaced", filepath.Join(dir, file))
			}
		}
	}
	return nil
}

// openAuthority loads the authority of a directory, or makes one if both its files are missing.
func openAuthority(dir, name string, now time.Time) (*peer.Authority, error) {
	authority, err := peer.LoadAuthority(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return authority, err
	}
	for _, file := range []string{authorityCert, authorityKey} {
		if _, missing := os.Lstat(filepath.Join(dir, file)); missing == nil {
			return nil, fmt.Errorf("%w: put that file back, or give another --dir for a new authority", err)
		}
	}
	if authority, err = peer.NewAuthority(name, now); err != nil {
		return nil, err
	}
	return authority, authority.Save(dir)
}

func (c *certsWanted) make(dir, name string, now time.Time) error {
	if err := c.check(dir, name); err != nil {
		return err
	}
	authority, err := openAuthority(dir, cmp.Or(name, defaultCertCluster), now)
	if err != nil {
		return fmt.Errorf("authority in %s: %w", dir, err)
	}
	if name == "" && len(c.nodes) > 0 {
		names := authority.Clusters(dir)
		if len(names) > 1 {
			return usageError{fmt.Errorf("%s has certificates of the clusters %s: choose one with --cluster",
				dir, strings.Join(names, ", "))}
		}
		name = append(names, defaultCertCluster)[0]
	}
	for _, node := range c.nodes {
		if err := authority.SaveNode(dir, node, name, node, now); err != nil {
			return err
		}
	}
	if len(c.hosts) > 0 {
		if err := authority.SaveServer(dir, serverCert, c.hosts, now); err != nil {
			return err
		}
	}
	for _, user := range c.clients {
		if err := authority.SaveClient(dir, user, now); err != nil {
			return err
		}
	}
	return nil
}

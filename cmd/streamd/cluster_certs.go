package main

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
)

func certsCommand() *cobra.Command {
	var dir, name string
	var want clusterctl.Certs
	cmd := &cobra.Command{
		Use:   "certs [NODE...]",
		Short: "Make certificates for nodes, for the port with TLS and for clients, and an authority that signs them",
		Long: `certs makes an authority and certificates of it, in files of a directory. Run again with other names it adds some, with the authority
and for the cluster that are there. It replaces nothing without --renew.

For each NODE it makes one by which the nodes of a cluster know each other; the names are those of --cluster-name. With --server it makes one
that servers show to clients (tls-port), with --client one for each client, whose name may be the user that it logs in as
(tls-auth-clients-user CN).

The authority is meant for tests and small installations: whoever has ca.key can make nodes and clients. Others can be used as well: a
node's certificate has the URI streamd://CLUSTER/NODE among its alternative names.`,
		Example: `  streamd cluster certs --server localhost,127.0.0.1 --client alice
  streamd cluster certs a b c
  streamd cluster certs --renew a
  streamd cluster certs --dir /etc/streamd/certs --cluster orders --server 10.0.0.1,10.0.0.2,10.0.0.3 n1 n2 n3`,
		RunE: func(cmd *cobra.Command, nodes []string) error {
			if want.Nodes = nodes; len(nodes)+len(want.Hosts)+len(want.Clients) == 0 {
				return cli.Usagef("name nodes, or give --server or --client")
			}
			if err := want.Make(dir, name, time.Now()); err != nil {
				return err
			}
			if want.Renew {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "Renewed in %s. Copy each .crt with its .key over the old files; "+
					"servers need no restart. Their ca.crt must contain the one in this directory.\n"+
					"Restart the workers and other tools that use these files.\n", dir)
				return err
			}
			printCertUsage(&want, cmd.OutOrStdout(), dir)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "certs", "directory for the files; made when missing")
	cmd.Flags().StringVar(&name, "cluster", "", "name of the cluster (default: that of the certificates in --dir, or "+clusterctl.DefaultCertCluster+")")
	cmd.Flags().StringSliceVar(&want.Hosts, "server", nil, "make "+clusterctl.ServerCert+".crt, for servers that clients with TLS find by these names and addresses: `HOST,...`")
	cmd.Flags().StringSliceVar(&want.Clients, "client", nil, "make a certificate for each of these clients: `USER,...`")
	cmd.Flags().BoolVar(&want.Renew, "renew", false, "replace the named certificates and their keys, with the authority in --dir")
	return cmd
}

// printCertUsage says what to do with the files.
func printCertUsage(c *clusterctl.Certs, w io.Writer, dir string) {
	in := func(file string) string { return filepath.Join(dir, file) }
	var b strings.Builder
	fmt.Fprintf(&b, "%s signs with %s; no server needs the latter.\n", in(clusterctl.AuthorityCert), in(clusterctl.AuthorityKey))
	if len(c.Nodes) > 0 {
		b.WriteString("Start each node with its own:\n")
		for _, node := range c.Nodes {
			fmt.Fprintf(&b, "  streamd --cluster --cluster-name %s %s\n", node, strings.Join(clusterctl.CertFlags(dir, node), " "))
		}
	}
	if len(c.Hosts) > 0 {
		fmt.Fprintf(&b, "Have a server speak TLS with:\n  --tls-port 6380 --tls-cert-file %s --tls-key-file %s --tls-ca-cert-file %s\n",
			in(clusterctl.ServerCert+".crt"), in(clusterctl.ServerCert+".key"), in(clusterctl.AuthorityCert))
	}
	if len(c.Clients) > 0 {
		b.WriteString("Connect with:\n")
		for _, user := range c.Clients {
			fmt.Fprintf(&b, "  redis-cli -p 6380 --tls --cacert %s --cert %s --key %s\n", in(clusterctl.AuthorityCert), in(user+".crt"), in(user+".key"))
		}
	}
	_, _ = io.WriteString(w, b.String()) // the files are there, whoever reads this
}

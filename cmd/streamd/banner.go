package main

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/settings"
)

// consolePort is where the console is served if http-port is not set.
const consolePort = 8379

// banner tells whoever started the server what they need to use it.
func banner(w io.Writer, st *settings.Settings, addrs []string, console string) {
	dir, err := filepath.Abs(st.Dir())
	if err != nil {
		dir = st.Dir()
	}
	fmt.Fprintf(w, "streamd %s\n", command.Version)
	fmt.Fprintf(w, "  address     %s\n", strings.Join(addrs, ", "))
	if console != "" {
		_, _ = fmt.Fprintf(w, "  console     %s\n", consoleURL(st, console)) // nobody may read the output
	}
	fmt.Fprintf(w, "  data        %s\n", dir)
	fmt.Fprintf(w, "  durability  %s\n", durability(st))
	fmt.Fprintf(w, "  try         %s XADD orders '*' item book\n", clientLine(st, addrs))
}

// consoleURL returns what a browser on this machine opens to see the console that listens on addr.
func consoleURL(st *settings.Settings, addr string) string {
	scheme := "http://"
	if st.Port() == 0 && st.TLSPort() != 0 {
		scheme = "https://"
	}
	if host, port, _ := net.SplitHostPort(addr); net.ParseIP(host).IsUnspecified() {
		addr = net.JoinHostPort("localhost", port)
	}
	return scheme + addr + "/"
}

func durability(st *settings.Settings) string {
	if st.ClusterEnabled() {
		return "cluster: every reply is on the disks of a majority of the nodes"
	}
	if !st.AppendOnly() {
		if points, _ := st.Get("save"); points != "" {
			return "appendonly no: in memory only, but for snapshots (save " + points + "): a crash loses what changed since the last"
		}
		return "appendonly no: in memory only, but for SAVE and BGSAVE"
	}
	switch st.AppendFsync() {
	case settings.FsyncAlways:
		return "appendfsync always: every reply is on disk"
	case settings.FsyncNo:
		return "appendfsync no: the kernel decides when to write to disk"
	}
	return "appendfsync everysec: a power cut loses at most the last second"
}

// clientLine is how redis-cli reaches the first address.
func clientLine(st *settings.Settings, addrs []string) string {
	words := []string{"redis-cli"}
	if st.ClusterEnabled() {
		words = append(words, "-c")
	}
	host, port := "", ""
	if len(addrs) > 0 {
		host, port, _ = net.SplitHostPort(addrs[0])
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
		if ip.To4() == nil {
			host = "::1"
		}
	}
	switch {
	case port == "" && st.UnixSocket() != "":
		words = append(words, "-s", st.UnixSocket())
	case host != "127.0.0.1":
		words = append(words, "-h", host, "-p", port)
	case port != "6379":
		words = append(words, "-p", port)
	}
	if st.Port() == 0 && st.TLSPort() != 0 && port != "" {
		words = append(words, "--tls", "--cacert", "CA.crt")
	}
	if st.RequirePass() != "" {
		words = append(words, "--askpass")
	}
	return strings.Join(words, " ")
}

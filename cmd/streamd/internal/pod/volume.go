package pod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/settings"
)

// waitingInterval is the time between two notes about peers that do not answer.
const waitingInterval = 10 * time.Second

// Volume is the data directory of a pod of a StatefulSet.
type Volume struct {
	Pod, Dir string
	Environ  []string // has the settings of the pod's node
	Note     func(text string)
	// Restore fills Dir from a backup. It is nil if the cluster starts empty.
	Restore func() error
}

// Prepare empties the volume of a removed node, and restores the first pod of a new cluster.
func (v Volume) Prepare(ctx context.Context) error {
	removed, err := store.ClearRemoved(v.Dir)
	switch {
	case err != nil:
		return err
	case removed:
		v.Note(v.Dir + " held a removed node, and is empty now")
		return nil
	case v.Restore == nil || !strings.HasSuffix(v.Pod, "-0"):
		return nil
	case aof.Vacant(aof.OS(), v.Dir) != nil && aof.CheckRestored(aof.OS(), v.Dir) == nil:
		v.Note("restored nothing: the volume of " + v.Pod + " has data. A restore needs new volumes for all pods")
		return nil
	}
	id, err := v.clusterOfPeers(ctx)
	if err != nil {
		return fmt.Errorf("ask the other pods for their cluster: %w", err)
	}
	if id == "" {
		return v.Restore()
	}
	v.Note(fmt.Sprintf("restored nothing: the other pods have the cluster %s, and %s gets its data from them. "+
		"If it has lost its volume, run `/streamd cluster remove %[2]s` in another pod. "+
		"A restore needs new volumes for all pods", id, v.Pod))
	return nil
}

// clusterOfPeers returns the id of the cluster that the other pods have, or "". It asks at the port
// between nodes, which needs neither a majority nor the password of the restored users.
func (v Volume) clusterOfPeers(ctx context.Context) (string, error) {
	// The other settings may name files that only the server's container has.
	environ := slices.DeleteFunc(slices.Clone(v.Environ), func(variable string) bool {
		return !strings.HasPrefix(variable, settings.EnvPrefix+"CLUSTER_")
	})
	st, _, err := settings.Load("", environ, nil)
	if err != nil {
		return "", err
	}
	var notedAt time.Time
	o := cluster.NodeOptions{
		Name:  v.Pod,
		Peers: st.ClusterPeers(),
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		},
		Waiting: func(_, what string) {
			if time.Since(notedAt) > waitingInterval {
				notedAt = time.Now()
				v.Note("waiting for the other pods, which may have a cluster already: " + what)
			}
		},
	}
	if cert, key, authority := st.ClusterTLS(); cert != "" {
		// The chart of release 0.5.0 mounts no certificates in the init container. The server
		// still refuses to start a second cluster.
		if _, err := os.Stat(authority); errors.Is(err, fs.ErrNotExist) {
			v.Note("cannot ask the other pods for their cluster without " + authority + ": upgrade the chart")
			return "", nil
		}
		o.TLS, err = peer.OpenTLS(cert, key, authority)
		if err != nil {
			return "", err
		}
	}
	o.Listener, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return cluster.FindCluster(ctx, o)
}

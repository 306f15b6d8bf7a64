package importer

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// replicasIn returns the addresses of the replicas in the fields of INFO replication. It omits
// tools that read the replication stream, which have no port.
func replicasIn(info map[string]string) (addrs []string) {
	for i := 0; info["slave"+strconv.Itoa(i)] != ""; i++ {
		about := attributes(info["slave"+strconv.Itoa(i)], ",")
		if addr := net.JoinHostPort(about["ip"], about["port"]); about["port"] != "0" && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// attributes reads a line such as "ip=10.0.0.2,port=6379".
func attributes(line, separator string) connect.Fields {
	all := map[string]string{}
	for part := range strings.SplitSeq(strings.TrimSpace(line), separator) {
		name, value, _ := strings.Cut(part, "=")
		all[name] = value
	}
	return all
}

// replicaSet holds the replicas of a server, and their replicas.
type replicaSet struct {
	reached []*fence
	missed  []missedReplica
	omitted int // number of replicas that are streamd servers, or that the caller has excluded
}

// missedReplica is a replica whose settings cannot be changed from here.
type missedReplica struct {
	addr  string
	cause error
}

var errOtherData = errors.New("the server at this address is still loading, or replicates another master")

// findReplicas connects to all replicas of master with its login, and changes nothing. except has
// the addresses and run ids of servers to omit.
func findReplicas(master *fence, except []string) *replicaSet {
	r, seen := &replicaSet{}, map[string]bool{}
	for addrs := replicasIn(master.info); len(addrs) > 0; addrs = addrs[1:] {
		addr := addrs[0]
		if seen[addr] {
			continue
		}
		seen[addr] = true
		if slices.Contains(except, addr) {
			r.omitted++
			continue
		}
		n := master.at.Conn(addr)
		f, err := newFence(&Place{Pool: connect.Pool{Nodes: []*connect.Conn{n}}})
		switch {
		case f.info["streamd_version"] != "", slices.Contains(except, f.info["run_id"]):
			r.omitted++
		case err != nil:
			r.missed = append(r.missed, missedReplica{addr, err})
		case f.info["role"] != "slave" || f.info["master_replid"] != master.info["master_replid"]:
			r.missed = append(r.missed, missedReplica{addr, errOtherData})
		default:
			r.reached, addrs = append(r.reached, f), append(addrs, replicasIn(f.info)...)
			continue
		}
		n.Close()
	}
	return r
}

// discount drops the missed replicas that must be the new server, whose nodes listen at ports.
// Behind a NAT, the old server lists these nodes under addresses that lead nowhere.
func (r *replicaSet) discount(ports []string) {
	rest := slices.DeleteFunc(slices.Clone(r.missed), func(m missedReplica) bool {
		_, port, _ := net.SplitHostPort(m.addr)
		return slices.Contains(ports, port)
	})
	if len(r.missed)-len(rest) <= len(ports)-r.omitted {
		r.missed = rest
	}
}

func (r *replicaSet) close() {
	for _, f := range r.reached {
		f.at.Close()
	}
}

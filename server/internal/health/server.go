package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

const (
	// ampleBytes is the free disk space that never causes a finding, however large the disk is.
	ampleBytes = 10 << 30
	// refusalShown is how long a write that was refused for lack of memory stays a finding.
	refusalShown = 10 * time.Minute
)

// server is the input of the checks of one server.
type server struct {
	*session.Node
	env  session.Environment
	disk session.DiskStatus
	now  time.Time
}

func newServer(n *session.Node) *server {
	s := &server{Node: n, disk: n.DiskStatus(), now: time.UnixMilli(n.Host.NowMS())}
	if n.Environment != nil {
		s.env = n.Environment()
	}
	return s
}

// led returns the states of the shards that the node leads.
func (s *server) led() (list []*machine.Machine) {
	t := s.Topology.Load()
	for i, m := range s.Machines {
		if t == nil || i < len(t.Shards) && t.Shards[i].Leader == t.Self {
			list = append(list, m)
		}
	}
	return list
}

// nearlyFull reports whether the data takes over 90 % of its memory limit.
func (s *server) nearlyFull() bool {
	limit := s.Host.MostMemory()
	return limit > 0 && s.Host.UsedMemory() > limit-limit/10
}

// refusedLately reports whether a write was refused for lack of memory within refusalShown.
func (s *server) refusedLately() bool {
	return s.disk.RefusedMS > 0 && s.now.Sub(time.UnixMilli(s.disk.RefusedMS)) < refusalShown
}

func checkReady(s *server, found report) {
	if t := s.Topology.Load(); t != nil && t.Healthy && !t.Covered() {
		return // checkQuorum reports this once for all nodes
	}
	switch why := s.Unready(); {
	case strings.Contains(why, DirectoryLost) && s.env.MissingFile == "":
		found(why, "if you have put the original directory back, restart the server")
	case strings.Contains(why, DirectoryLost):
		found(why, "do not restart: follow the finding about the directory")
	case why != "":
		found(why, "if `streamd ping` keeps saying so, read the end of the server's log")
	}
}

// spareBytes estimates the finished entries in memory that can pay for additions.
func (s *server) spareBytes() int64 {
	var f streams.FinishedMemory
	for _, m := range s.Machines {
		f.Sample(m, max(sampledStreams/len(s.Machines), leastSample), s.now.UnixMilli())
	}
	return f.SpareBytes
}

func checkDisk(s *server, found report) {
	advice := s.diskAdvice()
	room, limit := s.disk.FreeBytes, "the disk is full"
	if s.disk.Bundles > 0 {
		room, limit = s.roomAboveReserve(), "stream-disk-reserve is reached"
	}
	switch {
	case s.disk.Full:
		found("less disk space than stream-disk-reserve is free",
			advice+". If workers of Celery or BullMQ get OOM, enlarge the disk and restart them")
	case s.Disk != nil && room < min(s.env.DiskSizeBytes/10, ampleBytes):
		found(fmt.Sprintf("%d MiB are left until %s", room>>20, limit), advice)
	case s.disk.ExcessBytes > 0 && (!s.disk.SnapshotFits || s.disk.ExcessBytes > s.spareBytes()):
		found("a snapshot takes over a third of the disk space, so a later one may not fit", advice)
	}
	if t := s.Topology.Load(); t != nil {
		for i := range t.Nodes {
			if n := &t.Nodes[i]; n.Outrun {
				found("node "+name(n)+" cannot catch up: this disk has no room for the log that is written meanwhile",
					"write less for a while, speed up the link to that node, or enlarge this disk")
			}
		}
	}
}

func checkMemory(s *server, found report) {
	checkStalledReaders(s, found)
	checkFragmentation(s, found)
	checkScriptedWorkers(s, found)
	advice := "move old entries to disk with `CONFIG SET stream-memory SIZE`, or " + s.moreMemory()
	if s.disk.StreamMemory > 0 {
		advice = s.moreMemory() + ": even with stream-memory, " +
			"small streams, pending entries, the ids of delayed messages and other keys stay in memory"
	}
	switch used, limit := s.Host.UsedMemory(), s.Host.MostMemory(); {
	case s.refusedLately():
		found("entries were refused for lack of memory in the last ten minutes", advice)
	case s.nearlyFull() && (limit < min(used, 1<<20) || 2*limit < used) && limit != s.Settings.MaxMemory():
		found("requests, replies or a snapshot leave the data next to no memory", "if that lasts, "+s.moreMemory())
	case s.nearlyFull() && limit != s.Settings.MaxMemory() && outweighsData(used):
		found("requests, replies or a snapshot take more memory than the data",
			"if that lasts, look in `CLIENT LIST` for a client that does not read its replies, or "+s.moreMemory())
	case s.nearlyFull():
		found(fmt.Sprintf("the data takes %d %% of its memory limit", 100*used/limit), advice)
	}
}

// outweighsData reports whether other things than the data take over half of the process's limit.
func outweighsData(used int64) bool {
	return collector.ReadHeap().Live-used > collector.ReadProcess().Limit/2
}

func checkData(s *server, found report) {
	if n := s.disk.Damaged; n > 0 {
		found(fmt.Sprintf("files with old entries are damaged or missing: %d", n),
			"check the disk; `XDAMAGED LIST key` shows the entries of a stream")
	}
	if n := s.NumOnHold(); n > 0 {
		found(fmt.Sprintf("keys are on hold after a panic: %d", n), "`XHOLD LIST` names them")
	}
	if err := s.Host.LogStatus().LastSaveErr; err != nil && s.env.MissingFile == "" && !strings.Contains(s.Unready(), DirectoryLost) {
		found("the last snapshot failed: "+err.Error(), "remove the cause, and send `BGSAVE`")
	}
}

func checkBackup(s *server, found report) {
	b := s.BackupStatus()
	for id := range strings.FieldsFuncSeq(b.Abandoned, func(r rune) bool { return r == ',' }) {
		found("the data went back to an earlier state: history "+id+" in backup-target has changes that it lacks",
			"`streamd restore TARGET DIR --history "+id+"` gets them. If this is a drill, "+
				"send `XBACKUP TAKEOVER` to the original server. If this server has the right data, "+
				"`streamd backup settle TARGET` ends this finding, and deletes nothing")
	}
	switch {
	case b.Err != nil:
		found("the continuous backup fails: "+b.Err.Error(),
			"remove that cause; `streamd backup list TARGET` shows what can be restored meanwhile")
	case b.Enabled && b.NewestMS == 0:
		found("the continuous backup has not reached a moment that can be restored since the start",
			"wait until `INFO backup` shows the state ok")
	}
}

func checkCertificates(s *server, found report) {
	expires := func(at time.Time, whom, advice string) {
		if at.IsZero() || at.Sub(s.now) > peer.ExpiryWarning {
			return
		}
		verb := "expires"
		if at.Before(s.now) {
			verb = "expired"
		}
		found(fmt.Sprintf("the certificate for %s %s at %s", whom, verb, at.UTC().Format(time.RFC3339)), advice)
	}
	expires(s.env.ClientCertExpiry, "clients",
		"replace tls-cert-file and tls-key-file; `streamd cluster certs --renew --server HOST` makes new ones")
	expires(s.env.PeerCertExpiry, "other nodes, or its authority,",
		"replace the cluster-tls files before any restart; `streamd cluster certs --renew NODE` makes new ones")
	if names := s.env.UntrustedNodes; names != "" {
		found("it would refuse the certificate of "+names+": another authority or cluster",
			"restart no node. Where the cluster-tls files have changed, put the former ones back, or those of "+
				"`streamd cluster certs --renew --dir DIR NODE`, where DIR has the cluster's ca.key. Copy its ca.crt too. "+
				"To change the authority, put both into cluster-tls-ca-file on all nodes")
	}
}

func checkSchedules(s *server, found report) {
	for _, m := range s.led() {
		if streams.SchedulesStall(m, s.now.UnixMilli()) {
			found("schedules stand still, because a clock has already shown "+
				time.UnixMilli(m.LastMS()).UTC().Format(time.RFC3339),
				"if the clock is right now, run `streamd reschedule`")
			return
		}
	}
}

package importer

import (
	"cmp"
	"context"
	"fmt"
)

// confirm calls Confirm. That can take long, so it comes before the plan, and the connections are
// made anew: a server may have closed them as idle.
func (s *switchover) confirm(ctx context.Context) error {
	if s.Confirm == nil || !s.next.isStreamd() {
		return nil
	}
	if err := s.checkLink(); err != nil {
		return err
	}
	if err := s.awaitLast(ctx); err != nil {
		return err
	}
	if err := s.Confirm(); err != nil {
		return err
	}
	return cmp.Or(s.old.Reopen(), s.next.Reopen())
}

// plan finds out what the switch has to do, and changes nothing. It returns an error if the new
// server would not be equal to the old one, or if another server could still accept writes.
func (s *switchover) plan() (err error) {
	if err := s.checkLink(); err != nil {
		return err
	}
	from := s.old.Nodes[0]
	if s.master, err = newFence(s.old); err != nil {
		return fmt.Errorf("cannot change the settings of %s to make it refuse writes: %w. "+
			"Give a login that may run CONFIG, or stop all writers, run --verify, and type REPLICAOF NO ONE at %s",
			from.Addr, err, s.next.Nodes[0].Addr)
	}
	if s.users, err = planUsers(s.old, s.next, s.Login); err != nil {
		return err
	}
	if err := s.planReplicas(); err != nil {
		return err
	}
	if err := s.planSettings(); err != nil {
		return err
	}
	if !hasUsers(s.master.info) && runsScripts(from) {
		s.gaps = append(s.gaps, from.Addr+": "+scriptsWrite)
	}
	return judgeGaps(append(s.gaps, s.users.gaps...), s.Tolerance)
}

// scriptsWrite is the advice for a Redis without ACL whose clients run scripts.
const scriptsWrite = "Redis before 6.0 cannot refuse the writes of scripts. " +
	"Stop the programs that send EVAL before --switch --accept-skipped"

// checkLink returns an error if the new server does not follow the old one, or has left out more
// than it may.
func (s *switchover) checkLink() error {
	from, to := s.old.Nodes[0].Addr, s.next.Nodes[0].Addr
	source, err := askInfo(s.old.Nodes[0], "replication")
	if err != nil {
		return err
	}
	next, err := s.next.Following()
	switch {
	case err != nil:
		return err
	case next.Addr == "":
		return fmt.Errorf("%s does not follow a source: run `streamd import %s --to %s --follow` first", to, from, to)
	case !next.Up:
		return fmt.Errorf("%s has no connection to the server that it follows, or is still loading: "+
			"`streamd import %s --to %s --follow` shows its progress", to, from, to)
	case source["role"] != "master":
		return fmt.Errorf("%s is itself a replica of %s:%s: switch from that master",
			from, source["master_host"], source["master_port"])
	case source["master_replid"] != next.id:
		return fmt.Errorf("%s does not follow %s: it follows %s", to, from, next.Addr)
	}
	s.Skips = next.Skips()
	return s.Tolerance.Judge(s.Skips)
}

// planReplicas finds the Sentinels and the other replicas of the old server. A replica that cannot
// be fenced stops the switch only if a Sentinel may promote it.
func (s *switchover) planReplicas() (err error) {
	s.sentinels, err = s.old.findSentinels(s.old.Nodes[0])
	if err != nil && !refused(err) {
		return err
	}
	watched := s.sentinels.count > 0 || err != nil
	own, ports := s.next.Addrs(), []string{}
	for _, n := range s.next.Nodes {
		info, err := askInfo(n, "default")
		if err != nil {
			return err
		}
		if info["run_id"] != "" {
			own = append(own, info["run_id"])
		}
		ports, s.configured = append(ports, info["tcp_port"]), info["import_configured"] == "1"
	}
	s.replicas = findReplicas(s.master, own)
	s.replicas.discount(ports)
	for _, m := range s.replicas.missed {
		text := fmt.Sprintf("replica %s accepts writes if it is promoted, and cannot be changed from here (%v). "+
			"Stop it, or type there: %s", m.addr, m.cause, fenceByHand)
		if watched {
			s.gaps = append(s.gaps, text)
		} else {
			s.Notes = append(s.Notes, text)
		}
	}
	return nil
}

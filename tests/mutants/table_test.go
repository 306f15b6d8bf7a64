package mutants

// mutants are the mistakes.
func mutants() []mutant {
	var list []mutant
	for _, part := range [][]mutant{storage(), raftRules(), answers(), state(), budgets(), relays(), promises()} {
		list = append(list, part...)
	}
	return list
}

// storage: what is told to be on disk and is not, and what is read back and is not what was written.
func storage() []mutant {
	return []mutant{
		{
			name: "acknowledged before the sync", pkg: "cluster/store", test: "TestCrashAtEveryOperation",
			edits: []edit{{"cluster/store/logstore.go", "if err == nil && !g.leavesSync(logs, position) {", "if position = 0; err == nil {"}},
		},
		{
			name: "a failed sync is ignored", pkg: "aof", test: "TestErrorAtEveryOperation",
			edits: []edit{{"aof/log.go", "if err := last.file.Sync(); err != nil {\n\t\treturn fmt.Errorf(\"sync %s: %w\", last.name, err)\n\t}", "_ = last.file.Sync()"}},
		},
		{
			name: "a failed sync is tried again", pkg: "aof", test: "TestErrorAtEveryOperation",
			edits: []edit{{"aof/log.go", "if err := last.file.Sync(); err != nil {\n\t\treturn fmt", "if err := last.file.Sync(); err != nil && last.file.Sync() != nil {\n\t\treturn fmt"}},
		},
		{
			name: "checksums of frames are not checked", pkg: "aof", test: "TestEveryBitFlipOfALog",
			edits: []edit{{"aof/frame.go", "if b[4] == 0 || checksum(seed, b[:40]) != h.CRC {", "if b[4] == 0 {"}},
		},
		{
			name: "what is read of a log that runs is not checked", pkg: "cluster/store", test: "TestDamageWhileRunning",
			edits: []edit{{"aof/shared.go", "case checksum(0, buf[HeaderSize:]) != h.Sum:", "case false:"}},
		},
		{
			name: "checksums of chunks of snapshots are not checked", pkg: "aof", test: "TestEveryBitFlipAndTruncationOfASnapshot",
			edits: []edit{{"aof/snapread.go", "diff != 0 && !r.correct(head[4:], diff) {", "diff != 0 && false {"},
				{"aof/snapread.go", "case !bytes.Equal(b[8:end], r.digest.Sum(nil)):", "case !bytes.Equal(b[8:end], b[8:end]):"}},
		},
		{
			name: "the torn end is cut one record too far", pkg: "aof", test: "TestEveryBitFlipOfALog",
			edits: []edit{{"aof/recover.go", "if p.marked >= p.next {", "if p.marked > p.next {"}},
		},
		{
			name: "renamed before the sync", pkg: "cluster/store", test: "TestCrashAtEveryOperation",
			edits: []edit{{"aof/smallfile.go", "if _, err = f.WriteAt(b, 0); err == nil {\n\t\terr = f.Sync()\n\t}", "_, err = f.WriteAt(b, 0)"}},
		},
		{
			name: "both copies of a vote are synced at once", pkg: "cluster/store", test: "TestOneCopyOfAVoteIsSafe",
			edits: []edit{{"cluster/store/votefile.go", "if err := f.Sync(); err != nil {\n\t\t\treturn err\n\t\t}\n\t}\n\treturn nil", "}\n\treturn f.Sync()"}},
		},
		{
			name: "the directory of a small file is not synced", pkg: "cluster/store", test: "TestCrashAtEveryOperation",
			edits: []edit{{"aof/smallfile.go", "if err := fsys.SyncDir(dir); err != nil {", "if err := error(nil); err != nil {"}},
		},
		{
			name: "the directory of a snapshot is not synced", pkg: "cluster/store", test: "TestCrashAtEveryOperation",
			edits: []edit{{"aof/snapwrite.go", "if err = w.fs.SyncDir(w.dir); err != nil {", "if err = nil; err != nil {"}},
		},
		{
			name: "an old snapshot is fallen back to", pkg: "cluster/store", test: "TestSnapshotsNeverFallBack",
			edits: []edit{{"cluster/store/snapstore.go", "if err := s.verify(); err != nil {", "if err := s.verify(); err != nil && len(old) > 0 {\n\t\ts.newest = old[len(old)-1]\n\t\told = nil\n\t} else if err != nil {"}},
		},
	}
}

// raftRules: the rules that hashicorp/raft leaves to those who use it.
func raftRules() []mutant {
	return []mutant{
		{
			name: "a node votes only for voters that it knows", pkg: "cluster", test: "TestVoteOfANodeThatMissedAChange",
			edits: []edit{{"cluster/peer/transport.go", "t.admitCandidate(q.command)", ""}},
		},
		{
			name: "the feature level rises before all members know it", pkg: "cluster", test: "TestLevelRises",
			edits: []edit{{"cluster/level.go", "if n.levelOf(m.ID) <= s.Level {", "if n.levelOf(m.ID) < 0 {"}},
		},
		{
			name: "a follower gets the placeholder of an entry", pkg: "cluster/peer", test: "TestBatch",
			edits: []edit{{"cluster/peer/batch.go", "if e.Type != raft.LogNoop || t.log == nil {", "if e != nil {"}},
		},
		{
			name: "a follower gets a command without its data", pkg: "cluster/peer", test: "TestBatch",
			edits: []edit{{"cluster/peer/batch.go", "return t.log.GetLog(e.Index, e)", "return nil"}},
		},
		{
			name: "a queued command refers to a reused buffer", pkg: "cluster/store", test: "TestLeanLog",
			edits: []edit{{"cluster/store/leanlog.go", "out.Data = bytes.Clone(out.Data)", ""}},
		},
		{
			name: "heartbeats past the main loop", pkg: "cluster/peer", test: "TestDeposedLeaderAppendsNothing",
			edits: []edit{
				{"cluster/peer/transport.go", "type Transport struct {", "type Transport struct {\n\tfast atomic.Pointer[func(raft.RPC)]"},
				{"cluster/peer/transport.go", "SetHeartbeatHandler(func(raft.RPC)) {}", "SetHeartbeatHandler(f func(raft.RPC)) { t.fast.Store(&f) }"},
				{"cluster/peer/transport.go", "t.consume <- raft.RPC{Command: q.command, Reader: data, RespChan: q.answer}",
					"rpc := raft.RPC{Command: q.command, Reader: data, RespChan: q.answer}\n" +
						"\ta, ok := q.command.(*raft.AppendEntriesRequest)\n" +
						"\tif f := t.fast.Load(); f != nil && ok && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0 {\n" +
						"\t\t(*f)(rpc)\n\t\treturn nil\n\t}\n\tt.consume <- rpc"},
			},
		},
		{
			name: "plain VerifyLeader", pkg: "cluster/peer", test: "TestStaleAnswersConfirmNothing",
			edits: []edit{{"cluster/peer/readbarrier.go", "err := t.barrier.wait(ctx, c)", "err := r.VerifyLeader().Error()"}},
		},
		{
			name: "answers to earlier questions confirm", pkg: "cluster/peer", test: "TestAnswersCountForEarlierCallsOnly",
			edits: []edit{{"cluster/peer/readbarrier.go", "if c.number > number || at < 0 {", "if at < 0 {"}},
		},
		{
			name: "a learner confirms", pkg: "cluster/peer", test: "TestConfirmCountsVoters",
			edits: []edit{{"cluster/peer/readbarrier.go", "if s.Suffrage != raft.Voter {", "if false {"}},
		},
		{
			// Long: one time in some its leader writes for ever what nobody takes, and the test ends by its timeout, which counts for nothing.
			name: "no entry begins a term of office", pkg: "cluster/group", test: "TestLeadsWithAllThatIsCommitted",
			edits: []edit{{"cluster/group/leadership.go", "l.seq = g.proposals.start()", "l.seq = g.proposals.start()\n\tg.term.Store(g.raft.CurrentTerm())\n\tg.leading.Store(true)\n\tg.host.Lead(true)"}},
		},
		{
			name: "an entry counts before its leader has synced it", pkg: "cluster/peer", test: "TestCommitNeedsTheLeadersDisk",
			edits: []edit{{"cluster/peer/heldanswers.go", "return t.log.Sync(args.Entries[len(args.Entries)-1].Index)", "return nil"}},
		},
		{
			name: "the only voter does not wait for its disk", pkg: "cluster/peer", test: "TestNodeAloneWaitsForItsDisk",
			edits: []edit{{"cluster/peer/heldanswers.go", "return voters > 1", "return voters > 0"}},
		},
		{
			name: "nor does who has removed the others", pkg: "cluster/peer", test: "TestNodeAloneWaitsForItsDisk",
			edits: []edit{{"cluster/store/latesync.go", "if l.Type != raft.LogCommand {", "if false && l.Type != raft.LogCommand {"}},
		},
		{
			name: "a deposed leader confirms what it has not synced", pkg: "cluster/peer", test: "TestFollowerAnswersForItsDisk",
			edits: []edit{{"cluster/peer/heldanswers.go", "a.Error = t.log.Sync(m.PrevLogEntry + uint64(len(m.Entries)))", "_ = m"}},
		},
		{
			name: "a follower answers before its sync", pkg: "cluster/peer", test: "TestFollowersSyncBeforeTheyAnswer",
			edits: []edit{{"cluster/peer/transport.go", "t.answered(q, t.syncBefore(q, a))", "t.answered(q, a)"}},
		},
		{
			name: "a follower misses its leader while it syncs", pkg: "cluster/peer", test: "TestFollowersSyncBeforeTheyAnswer",
			edits: []edit{{"cluster/peer/busyfollower.go", "len(t.consume) == 0", "false"}},
		},
		{
			name: "a follower applies what it has not synced", pkg: "cluster/peer", test: "TestFollowerAppliesNothingUnsynced",
			edits: []edit{{"cluster/peer/followersync.go", "min(m.LeaderCommitIndex, s.request.PrevLogEntry)", "m.LeaderCommitIndex + 0"}},
		},
		{
			name: "a follower never learns the commit index", pkg: "cluster/peer", test: "TestCommitIsRepeatedUntilAFollowerKnowsIt",
			edits: []edit{{"cluster/peer/rest.go", "commit == args.PrevLogEntry", "commit <= args.PrevLogEntry"}},
		},
		{
			name: "a vote in two writes", pkg: "cluster/store", test: "TestCrashBetweenTheWritesOfAVote",
			edits: []edit{{"cluster/store/vote.go", "s.held = value\n\t\treturn nil", "s.held = value\n\t\tnext := s.disk\n\t\tnext.voteTerm = value\n\t\treturn s.save(next)"}},
		},
		{
			name: "a wiped voter has its old id", pkg: "cluster", test: "TestWiped",
			edits: []edit{{"cluster/node.go", "identity = store.Identity{NodeID: store.NewNodeID()}", "identity = store.Identity{NodeID: fmt.Sprintf(\"00000000-0000-0000-0000-0000000000%02x\", o.Name[0])}"}},
		},
		{
			name: "entries on a state that never was count", pkg: "cluster/group", test: "TestVoidEntries",
			edits: []edit{{"cluster/store/entry.go", "if e.Kind != EntryStart && (e.Proposer != c.Proposer || e.Prev != c.Last) {", "if false {"}},
		},
		{
			name: "a parent's snapshot takes the base of its child", pkg: "tests/simulation", test: "TestChildWithoutSnapshotSurvivesPowerCut",
			edits: []edit{{"cluster/group/split.go", "if !g.carries(at) {", "if at >= 0 {"}},
		},
		{
			name: "a split's child begins empty", pkg: "tests/simulation", test: "TestReplicaPassesSplitsBySnapshot",
			edits: []edit{{"cluster/group/group.go", "g.lack.Store(unborn)", ""}},
		},
		{
			name: "changes of members for any configuration", pkg: "cluster", test: "TestChangeOfAnOlderConfiguration",
			edits: []edit{{"cluster/reconciler.go", "id, at := raft.ServerID(st.node), raft.ServerAddress(st.node)", "id, at := raft.ServerID(st.node), raft.ServerAddress(st.node)\n\tconfiguration = 0"}},
		},
		{
			name: "the place of a snapshot is not checked", pkg: "tests/simulation", test: "TestDamagedSnapshotIsNotInstalled",
			edits: []edit{{"cluster/store/position.go", "if crc32.Checksum(b[:positionCovered], castagnoli) != le.Uint32(b[positionCovered:]) {", "if false && crc32.Checksum(nil, castagnoli) > 0 {"}},
		},
	}
}

// answers: what clients are told.
func answers() []mutant {
	return []mutant{
		{
			name: "TRYAGAIN for what is in doubt", pkg: "tests/simulation", test: "TestRefusedNeverHappened",
			edits: []edit{{"server/shard/durability.go", "return settled, ErrUnknown", "return settled, errRefused"}},
		},
		{
			name: "what was sent is refused when the office ends", pkg: "tests/simulation", test: "TestInDoubtIsResolved",
			edits: []edit{{"cluster/group/proposals.go", "p.close(func(it *item) bool { return it.confirm || !it.sent }, journal.ErrRefused)", "p.close(func(it *item) bool { return true }, journal.ErrRefused)"}},
		},
		{
			name: "doubt is not told", pkg: "tests/simulation", test: "TestInDoubtIsTold",
			edits: []edit{{"cluster/group/proposals.go", "p.answer(it, journal.ErrInDoubt)", "p.answer(it, journal.ErrRefused)"}},
		},
		{
			name: "who came last is served first", pkg: "tests/simulation", test: "TestWaiters",
			edits: []edit{{"server/executor/queue.go", "return a.turn < b.turn", "return a.turn > b.turn"}},
		},
		{
			name: "who waits is not told that the leader has gone", pkg: "tests/simulation", test: "TestWaitersOfADeposedLeader",
			edits: []edit{{"server/executor/replica.go", "if !yes || ex.uptime-since < tellAfter {", "if !yes || ex.uptime-since < 100*tellAfter {"}},
		},
		{
			name: "an element goes to who has left", pkg: "tests/simulation", test: "TestWaiters",
			edits: []edit{{"server/executor/waiters.go", "ex.parked.forget(w)\n\t\tundone = ", "undone = "}},
		},
		{
			name: "what saw a lost frame is confirmed", pkg: "cluster/group", test: "TestLedgerLoss",
			edits: []edit{{"cluster/group/proposals.go", "lost = lost || !it.closed && !it.confirm", "lost = lost && it.closed"}},
		},
		{
			name: "reads are not confirmed", pkg: "server/executor", test: "TestReplicaRounds",
			edits: []edit{{"server/shard/durability.go", "s.journal.Confirm()", "uint64(0)"}},
		},
		{
			name: "a follower shows what is not committed", pkg: "server/executor", test: "TestReplicaFollows",
			edits: []edit{{"server/executor/replica.go", "case !sh.Clean():", "case false:"}},
		},
	}
}

// state: what replicas make of the same entries.
func state() []mutant {
	return []mutant{
		{
			name: "pending entries are not in snapshots", pkg: "server/machine", test: "TestSnapshotBringsBackAll",
			edits: []edit{
				{"groups/codec.go", "e.uint(uint64(c.pending))", "e.uint(0)"},
				{"groups/codec.go", "e.uint(uint64(g.pending))", "e.uint(0)"},
				{"groups/codec.go", "for seg := g.firstSegment(); seg != nil; seg = g.segmentAfter(seg) {", "for seg := g.firstSegment(); seg == nil && seg != nil; seg = g.segmentAfter(seg) {"},
				{"groups/codec.go", "if g.zone != nil {", "if g.zone != nil && g.pending < 0 {"},
			},
		},
		{
			name: "retention removes what a group needs", pkg: "server/machine", test: "TestRetentionModel",
			edits: []edit{{"server/machine/streams/release.go", "if needed(o, id) {\n\t\t\tcontinue\n\t\t}", ""}},
		},
		{
			name: "policies do not hold after a restart", pkg: "server/machine", test: "TestRulesFollowTheState",
			edits: []edit{{"server/machine/restore.go", "m.policies = list", "_ = list"}},
		},
		{
			name: "ids from the clock at apply", pkg: "server/machine", test: "TestDeterminism",
			edits: []edit{{"server/machine/streams/apply.go", "import (", "import (\n\t\"time\"\n"},
				{"server/machine/streams/apply.go", "s.AutoID(uint64(op.AtMS))", "s.AutoID(uint64(time.Now().UnixNano()))"}},
		},
		{
			name: "digests in the order of a map", pkg: "server/machine", test: "TestDeterminism",
			edits: []edit{{"server/machine/snapshot.go", "s.lo += more.lo", "s.lo = s.lo*31 + more.lo"}},
		},
		{
			name: "a snapshot is restored into the state that is served", pkg: "tests/simulation", test: "TestDamagedSnapshotIsNotInstalled",
			edits: []edit{{"server/shard/replica.go", ".Machine.Sibling())}", ".Machine)}"},
				{"server/machine/restore.go", "next := &Machine{seed: m.seed, epoch: m.epoch, slotted: m.slotted}", "next := m"}},
		},
		{
			name: "a snapshot takes a replica back behind what it has confirmed", pkg: "cluster/peer", test: "TestReplicaThatComesBack",
			edits: []edit{{"cluster/peer/snapstream.go", "t != nil && t.has(m)", "t != nil && t.has(m) && false"},
				{"cluster/store/logstore.go", "empty && g.masked.Load() == index", "(empty || true) && g.masked.Load() == index"}},
		},
		{
			name: "old bundles go before the note is durable", pkg: "tests/simulation", test: "TestObsoleteBundlesStayWithoutTheNote",
			edits: []edit{{"cluster/bundleevict.go", "own.index, body); err != nil", "own.index, body); err != nil && false"}},
		},
		{
			name: "old bundles go despite a damaged peer", pkg: "tests/simulation", test: "TestObsoleteBundlesStayForADamagedPeer",
			edits: []edit{{"cluster/bundleevict.go", "damaged || other.Needs > 0 || confirmed", "confirmed"}},
		},
		{
			name: "time begins anew with a leader", pkg: "server/executor", test: "TestNextLeaderKeepsTheTime",
			edits: []edit{{"server/shard/replica.go", "s.lastMS = max(s.lastMS, s.Machine.LastMS())", "s.lastMS = 0"}},
		},
		{
			name: "deliveries without acknowledgement are not logged", pkg: "server/machine", test: "TestDeterminism",
			edits: []edit{{"server/machine/streams/deliver.go", "d.changed, d.loud = true, true\n\t\tif !noAck {", "d.changed, d.loud = !noAck, true\n\t\tif !noAck {"}},
		},
		{
			name: "a backup's moment has its own millisecond", pkg: "server/backup/uploader", test: "TestFaultsLeaveNoGap",
			edits: []edit{{"server/backup/history_replay.go", "frameMS(ops, &op) >= t.untilMS", "frameMS(ops, &op) > t.untilMS"}},
		},
		{
			name: "a backup continues another log", pkg: "server/backup/uploader", test: "TestBreaksBeginWithASnapshot",
			edits: []edit{{"aof/tail.go", "position(after.Index, h.Prev) != after", "false"}},
		},
		{
			name: "a backup continues the spool of another log", pkg: "server/backup/uploader", test: "TestBreaksBeginWithASnapshot",
			edits: []edit{{"server/backup/history_changes.go", " && at.Link == from.Link", ""}},
		},
		{
			name: "a backup's changes expire behind their base", pkg: "server/backup/uploader", test: "TestExpiry",
			edits: []edit{{"server/backup/history_expire.go", "numbers[2] < b.Index", "numbers[0] <= b.Index"}},
		},
		{
			name: "tokens are not in snapshots", pkg: "server/machine", test: "TestSnapshotBringsBackAll",
			edits: []edit{{"stream/encode.go", "e.num(uint64(s.idmp.Producers()))", "e.num(0)"},
				{"stream/encode.go", "x.Each(func(", "new(Idempotency).Each(func("}},
		},
		{
			name: "delayed entries are not in snapshots", pkg: "server/machine", test: "TestSnapshotBringsBackAll",
			edits: []edit{{"stream/extcodec.go", "e.num(uint64(x.delayed.n))", "e.num(0)"},
				{"stream/extcodec.go", "if q.n == 0 {", "if q.n >= 0 {"}},
		},
	}
}

// promises are changes of behaviour that users of the last release rely on.
func promises() []mutant {
	return []mutant{
		{
			name: "another exit code for wrong usage", pkg: "tests/lastrelease", test: "TestLastRelease",
			edits:  []edit{{"cmd/streamd/advice.go", "exitUsage    = 2", "exitUsage    = 64"}},
			builds: []string{"-tier=quick", "-packages=./tests/integration/tools", "-tests=^TestBenchSuiteRefuses$"},
			says:   "exit status 64, want exit code 2",
		},
	}
}

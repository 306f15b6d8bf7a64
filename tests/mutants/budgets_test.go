package mutants

// budgets are mistakes in the model of memory and disk.
func budgets() []mutant {
	const table = "server/internal/room/decide.go"
	return []mutant{
		{
			name: "each script of EXEC measures anew", pkg: "server/executor", test: "TestScriptsOfATransactionShareOneSample",
			edits: []edit{{"server/executor/scriptmemory.go", "b.sampled = true", ""}},
		},
		{
			name: "a transaction does not ask for its replies", pkg: "server/executor", test: "TestWritingTransactionIsWholeOrRefused",
			edits: []edit{{"server/executor/execroom.go", "large || x.mayOverflow(s)", "large"}},
		},
		{
			name: "workers cannot hand on results in a full server", pkg: "server/executor", test: "TestWorkersDrainAFullServer",
			edits: []edit{{table, "|| w == Results ||", "||"}},
		},
		{
			name: "pending entries have no bound", pkg: "server/executor", test: "TestFullProcessBoundsPendingEntries",
			edits: []edit{{table, "Deliveries && s == Critical", "Deliveries && s == never"}},
		},
		{
			name: "one small node limits its shard", pkg: "server/internal/room", test: "TestMajorityLimit",
			edits: []edit{{"server/internal/room/nodes.go", "return limits[minority]", "return limits[0]"}},
		},
		{
			name: "unsent replies have no bound", pkg: "server/loop", test: "TestPipelinesWaitWhileMemoryIsTight",
			edits: []edit{{table, "Replies:  {Tight, Critical,", "Replies:  {never, never,"}},
		},
		{
			name: "large results do not ask for memory", pkg: "server/executor", test: "TestLargeResultsAskForMemory",
			edits: []edit{{"server/internal/room/result.go", "limit <= 0 || inUse", "limit >= 0 || inUse"}},
		},
		{
			name: "a leader's large result need not fit its majority", pkg: "server/executor", test: "TestLargeWritesMustFitTheMajority",
			edits: []edit{{"server/internal/room/result.go", "limit <= 0 || used", "limit >= 0 || used"}},
		},
		{
			name: "a replica without memory shows half a frame", pkg: "server/executor", test: "TestReplicaAsksForLargeResults",
			edits: []edit{{"server/executor/replica.go", "r.sh.Forget()", ""}},
		},
		{
			name: "dead letters have no bound", pkg: "server/executor", test: "TestLettersWaitForMemory",
			edits: []edit{{table, "Letters:  {Overfull,", "Letters:  {never,"}},
		},
		{
			name: "finished entries make no room", pkg: "server/executor", test: "TestSpareDataMakesRoom",
			edits: []edit{{table, "Finished: {never, Crowded,", "Finished: {never, never,"}},
		},
		{
			name: "workers cannot start at the disk's reserve", pkg: "server", test: "TestWorkersAtReserve",
			edits: []edit{{table, "w != Redrives &&", "w != Redrives && w != Starts &&"}},
		},
		{
			name: "the disk keeps no room for the next snapshot", pkg: "server/internal/room", test: "TestDiskBudget",
			edits: []edit{{"server/internal/room/disk.go", "= d.Snapshot + d.Margin", "= d.Margin"}},
		},
		{
			name: "data since the last collection is not counted", pkg: "server/internal/room", test: "TestProcessBudget",
			edits: []edit{{"server/internal/room/memory.go", "-max(used-p.Data, 0)", ""}},
		},
	}
}

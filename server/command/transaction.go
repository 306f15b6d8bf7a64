package command

// transactionRows are the commands that the executor carries out itself, because they are about the order of commands.
func transactionRows() []Spec {
	free := NoScript | Loading | Stale | Fast | AllowBusy
	rows := []Spec{
		{Name: "multi", Arity: 1, Flags: free, Cats: CatTransaction, Since: "1.2.0",
			Traits: NeverQueued, Summary: "Begins a transaction: what follows waits for EXEC.", Complexity: "O(1)", Step: StepMulti},
		{Name: "exec", Arity: 1, Flags: NoScript | Loading | Stale | SkipSlowlog, Cats: CatTransaction, Since: "1.2.0",
			Summary: "Carries out a transaction as one, or nothing if a watched key has changed.", Complexity: "That of its commands",
			Traits: NeverQueued, Step: StepExec},
		{Name: "discard", Arity: 1, Flags: free, Cats: CatTransaction, Since: "2.0.0",
			Summary: "Ends a transaction and carries out nothing of it.", Complexity: "O(N) for N queued commands", Traits: NeverQueued, Step: StepDiscard},
		{Name: "watch", Arity: -2, Flags: free, Cats: CatTransaction, Since: "2.2.0", Keys: keysFrom(1, 1, KeyRO),
			Args:    "key [key ...]",
			Summary: "Makes the next EXEC run nothing if one of the keys changes first.", Complexity: "O(N) for N keys",
			Traits: NeverQueued, Step: StepWatch},
		{Name: "unwatch", Arity: 1, Flags: free, Cats: CatTransaction, Since: "2.2.0",
			Summary: "Lets the next EXEC run, whatever became of the keys watched so far.", Complexity: "O(1)", Step: StepUnwatch},
	}
	for i := range rows {
		rows[i].Group = "transactions"
	}
	acked := []string{"request_policy:all_shards", "response_policy:agg_min"}
	return append(rows,
		Spec{Name: "wait", Arity: 3, Flags: Blocking, Cats: CatConnection, Group: "generic", Since: "3.0.0", Tips: acked,
			Args:       "numreplicas timeout",
			Summary:    "Waits until numreplicas replicas have on disk what this connection wrote.",
			Complexity: "O(1)", Traits: AnyConnection, Step: StepWait},
		Spec{Name: "waitaof", Arity: 4, Flags: Blocking, Cats: CatConnection, Group: "generic", Since: "7.2.0", Tips: acked,
			Args:       "numlocal numreplicas timeout",
			Summary:    "Waits until this server and numreplicas replicas have the writes on disk.",
			Complexity: "O(1)", Traits: AnyConnection, Step: StepWaitAOF},
	)
}

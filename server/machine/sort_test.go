package machine

func init() {
	goldenCommands = append(goldenCommands, []goldenCommand{
		{
			"SORT k BY w_* LIMIT 5 10 GET # GET h_*->f DESC ALPHA STORE d",
			"69020080a0abfef962df010b016b016403775f2a02012306685f2a2d3e660a14",
		},
		{"SORT k BY nosort", "69020080a0abfef962830114016b01"},
	}...)
}

package room

import (
	"slices"
	"strings"
)

// workTexts describes the classes of Work to an operator. Replies have stages of their own, see
// allowanceTable and containerTable.
var workTexts = [...]string{
	Buffers:       "`HIMPORT PREPARE`",
	Subscriptions: "subscriptions",
	Additions:     "additions to streams and lists",
	Redrives:      "`XREDRIVE`",
	Results:       "`XACKADD`",
	Records:       "other additions",
	Starts:        "new groups and consumers",
	Moves:         "moves between lists",
	Deliveries:    "deliveries",
	Changes:       "other writes",
	Acks:          "acknowledgements",
	Deletions:     "deletions and pops",
	Finished:      "`KEEP`",
	History:       "`TRACE`",
	OldLog:        "keeping old log",
	Letters:       "dead letters, totals",
}

func verdictText(v Verdict) string {
	if v <= Stops {
		return [...]string{"run", "bounded", "stop"}[v]
	}
	var names []string
	for i, name := range []string{"*drains*", "*lists*", "*acks*", "*no bundles*", "*last room*"} {
		if v&(IfDrains<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// callersText has the verdict for a plain command, and those for other callers where they differ.
func callersText(w Work, s Stage, l Limit) string {
	plain, queued, scripted := Decide(w, s, l, Plain), Decide(w, s, l, Transaction), Decide(w, s, l, Script)
	text := verdictText(plain)
	if queued != plain && queued == scripted {
		return text + ", T/S " + verdictText(queued)
	}
	if queued != plain {
		text += ", T " + verdictText(queued)
	}
	if scripted != plain && w != Subscriptions { // no script can subscribe
		text += ", S " + verdictText(scripted)
	}
	return text
}

// workCell names each stage at which the verdicts change.
func workCell(w Work, l Limit) string {
	var changes []string
	for s := Crowded; s < never; s++ {
		if text := callersText(w, s, l); text != callersText(w, s-1, l) {
			changes = append(changes, "`"+s.String()+"`: "+text)
		}
	}
	return strings.Join(changes, "; ")
}

// workTable joins neighbouring classes that have the same rules.
func workTable() table {
	rows := table{{"work", "`maxmemory`", "container", "disk"}}
	for i, text := range &workTexts {
		if text == "" {
			continue
		}
		w := Work(i)
		row := []string{text, workCell(w, MaxMemory), workCell(w, Container), workCell(w, DiskSpace)}
		if row[1] == row[2] && row[1] != "" {
			row[2] = "same"
		}
		if last := rows[len(rows)-1]; slices.Equal(last[1:], row[1:]) {
			last[0] += ", " + row[0]
			continue
		}
		rows = append(rows, row)
	}
	return rows
}

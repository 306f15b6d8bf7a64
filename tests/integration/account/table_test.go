package account

import (
	"fmt"
	"strings"
)

const tableHead = `| scene | program | accepted | refused | uncertain | lost | twice | failed | refused, ran |` +
	` before room | history | left | kills | worker exits | check |
|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|
`

// tableRow returns an outcome as a line of Markdown.
func tableRow(sc scene, p program, o outcome) string {
	check := "passes"
	switch {
	case p.isRedis:
		check = ""
	case o.checkFails:
		check = "fails"
	}
	cells := []any{
		sc.name, p.name, o.accepted, o.refused, o.uncertain, o.lost, o.twice, o.failed, o.refusedRan,
		o.early, o.history, o.left, o.kills, o.workerExits, check,
	}
	return fmt.Sprintf(strings.Repeat("| %v ", len(cells))+"|\n", cells...)
}

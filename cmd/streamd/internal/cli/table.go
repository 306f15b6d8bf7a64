package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/streamd/streamd/resp"
)

// Table aligns rows of cells.
type Table struct{ Rows []string }

// Row adds a row. It escapes the cells, so that a name cannot add cells or lines.
func (t *Table) Row(cells ...string) {
	for i := range cells {
		cells[i] = resp.Printable(cells[i], "")
	}
	t.Rows = append(t.Rows, strings.Join(cells, "\t")+"\n")
}

// Print writes all rows.
func (t *Table) Print(w io.Writer) error {
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, err := io.WriteString(columns, strings.Join(t.Rows, ""))
	return cmp.Or(err, columns.Flush())
}

// Mebibytes formats a size.
func Mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

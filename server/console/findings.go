package console

import "github.com/streamd/streamd/server/admin"

// noteFindings shows the findings of the health checks, which cover the whole cluster.
func (v *visit) noteFindings() {
	if !v.may("INFO", "checks") {
		return
	}
	for _, f := range admin.FindingsIn(readInfo(v.here("INFO", "checks"))) {
		v.Warnings = append(v.Warnings, f.String()+". What to do: "+f.Advice+".")
	}
}

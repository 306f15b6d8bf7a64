package bench

import (
	"strings"
	"testing"
)

func TestSummaryRatios(t *testing.T) {
	for _, tt := range []struct {
		name    string
		rate    bool
		columns [][]float64
		want    string
	}{
		{"of medians", true, [][]float64{{300, 200, 400}, {100, 100, 100}, {50, 200, 150}}, "300 100 150 2.00"},
		{"of rounded figures", true, [][]float64{{9994}, {1004}}, "9,990 1,000 9.99"},
		{"less is better", false, [][]float64{{20}, {90}, {80}}, "20.0 90.0 80.0 4.00"},
		{"a tie", true, [][]float64{{109}, {100}}, "109 100 1.09 (tie)"},
		{"a loss", false, [][]float64{{200}, {100}}, "200 100 0.50 (loss)"},
		{"a missing figure", false, [][]float64{{0}, {100}}, "0 100 –"},
		{"no other server", true, [][]float64{{100}}, "100 –"},
	} {
		if got := strings.Join(comparedCells(SummaryLine{Rate: tt.rate, Columns: tt.columns}), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestSummaryTables(t *testing.T) {
	load := summaryOf("add", serverTable, nil, headline("plain", perSecond("entries")),
		featureLine("first", func(*Spec) {}), featureLine("second", func(*Spec) {}))
	report := SummaryReport{
		Programs: []Program{{Name: "streamd 0.1.0"}, {Name: "redis 7.0.15"}}, Failed: []string{"due"},
		Lines: load.finish([][]Result{{{OpsPerSec: 800}}, {{OpsPerSec: 400}}, {{OpsPerSec: 600}}, {{OpsPerSec: 200}}}),
	}
	text := report.Headlines()
	for _, part := range report.Parts() {
		text += part.Text
	}
	for _, want := range []string{
		"| streamd | best other | ratio |\n|---|---|--:|--:|--:|\n| plain | entries/s | 800 | Redis 7.0.15: 400 | 2.00 |\n",
		"| `add` | plain | entries/s | 800 | 400 | 2.00 |\n",
		"| `add` | first | entries/s | 600 | 0.75 |\n| `add` | second | entries/s | 200 | 0.25 |\n",
		"**Failed: due.**",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// TestSummaryNames checks that each name of the page selects one load when it is given to --only.
func TestSummaryNames(t *testing.T) {
	loads := summaryLoads()
	for i, a := range loads {
		for j, b := range loads {
			if i != j && strings.Contains(b.name, a.name) {
				t.Errorf("%s also selects %s", a.name, b.name)
			}
		}
	}
}

func TestKeptUp(t *testing.T) {
	for delivered, want := range map[float64]bool{199: true, 120: false} {
		if err := keptUp([][]Result{{{Spec: Spec{Rate: 200}, OpsPerSec: delivered}}}); (err == nil) != want {
			t.Errorf("%v of 200 entries a second: %v", delivered, err)
		}
	}
}

func TestUpdateKeepsOtherRows(t *testing.T) {
	part := func(other string, guided bool, value float64, texts ...string) Part {
		r := SummaryReport{Programs: []Program{{}, {Name: other}}, Guided: guided}
		for _, text := range texts {
			r.Lines = append(r.Lines, SummaryLine{
				Table:   serverTable,
				Name:    "n",
				Text:    text,
				Unit:    "ms",
				Columns: [][]float64{{value}, {400}},
			})
		}
		return r.table(serverTable, figureCells)
	}
	doc, err := "by hand\n", error(nil)
	for _, p := range []Part{part("redis 8", true, 100, "a", "b"), part("redis 8", false, 200, "c", "a"), part("redis 8", false, 0)} {
		if doc, err = p.Update(doc); err != nil {
			t.Fatal(err)
		}
	}
	const want = "by hand\n\n<!-- server: begin -->\n| name | load | unit | streamd | Redis 8 |\n|---|---|---|--:|--:|\n" +
		"| `n` | a | ms | 200 | 400 |\n| `n` | b | ms | 100 † | 400 |\n| `n` | c | ms | 200 | 400 |\n<!-- server: end -->\n"
	if doc != want {
		t.Errorf("got\n%s\nwant\n%s", doc, want)
	}
	if doc, err = part("redis 9", false, 1, "a").Update(doc); err == nil {
		t.Errorf("the figures of two servers share a column:\n%s", doc)
	}
}

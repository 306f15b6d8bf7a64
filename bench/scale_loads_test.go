package bench

import "testing"

func TestScaleLoadShowsMedians(t *testing.T) {
	l := ScaleLoad{Name: "load", About: "about", Programs: []string{"new", "old"}, Failures: []string{"old: timeout"}}
	for _, value := range []float64{90, 10, 15} {
		l.add(0, "wait", "ms", value, ScaleBar{Most: 20})
		l.add(1, "wait", "ms", 10*value, ScaleBar{Most: 20})
		l.add(0, "speed", "×", value/100, ScaleBar{Least: 0.6})
		l.add(0, "CPU", "ms", value, ScaleBar{})
	}
	const want = `| **load**: about | | new | old | target |
|---|---|--:|--:|--:|
| wait | ms | 15.0 | 150 | ≤ 20.0 ✓ |
| speed | × | 0.15 | – | ≥ 0.60 ✗ |
| CPU | ms | 15.0 | – | |

**Failed:** old: timeout

`
	if got := l.markdown(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

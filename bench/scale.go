package bench

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// world is how much a server holds while scale measures it. All streams are alike.
type world struct {
	streams, entries int64 // entries of each stream
	groups, pending  int64 // groups of each stream, pending entries of each group
	idle             int64 // connections that say nothing
	options          bool  // a policy has entries retried, and deleted when all groups have acknowledged them
}

// dimension is what grows while everything else stays.
type dimension struct {
	name string
	at   func(times int64) world
	size func(world) int64
}

func dimensions() []dimension {
	return []dimension{
		{"entries in a stream", func(x int64) world { return world{streams: 1, entries: 500_000 * x, groups: 1, pending: 1000} },
			func(w world) int64 { return w.entries }},
		{"streams", func(x int64) world { return world{streams: 1000 * x, entries: 20, groups: 1, pending: 10} },
			func(w world) int64 { return w.streams }},
		{"groups of a stream", func(x int64) world { return world{streams: 1, entries: 1000, groups: 100 * x, pending: 100} },
			func(w world) int64 { return w.groups }},
		{"groups of a stream with VISIBILITY, DELETEACKED", func(x int64) world {
			return world{streams: 1, entries: 1000, groups: 100 * x, pending: 100, options: true}
		},
			func(w world) int64 { return w.groups }},
		{"pending entries of a group", func(x int64) world { return world{streams: 1, entries: 100_000 * x, groups: 1, pending: 100_000 * x} },
			func(w world) int64 { return w.pending }},
		{"idle connections", func(x int64) world {
			return world{streams: 1, entries: 10_000, groups: 1, pending: 1000, idle: 100 * x}
		},
			func(w world) int64 { return w.idle }},
	}
}

// sizes are the multiples of a dimension that are measured.
func sizes() []int64 { return []int64{1, 10, 100} }

// ScaleOptions say what `scale` does.
type ScaleOptions struct {
	Own      Program
	Others   []Program              // tried at what is large, too
	Only     func(name string) bool // of a dimension, a named load or something large; nil: all
	Quick    bool                   // a thousandth of the sizes
	Dir      string                 // for the server's data, see NewHost
	Progress func(Progress)         // nil is allowed

	Versus []Program // other builds of streamd, which run the named loads too
	Rounds int       // of each named load; 0: five, or one in a quick run
	Size   float64   // multiplies the size of each named load; 0: 1
}

func (o ScaleOptions) rounds() int {
	if o.Quick {
		return cmp.Or(o.Rounds, 1)
	}
	return cmp.Or(o.Rounds, 5)
}

func (o ScaleOptions) wants(name string) bool { return o.Only == nil || o.Only(name) }

// ScaleReport is what growing costs.
type ScaleReport struct {
	Began      time.Time        `json:"began"`
	Took       time.Duration    `json:"took_ns"`
	Quick      bool             `json:"quick,omitempty"`
	Machine    Machine          `json:"machine"`
	Program    Program          `json:"program"`
	Dimensions []ScaleDimension `json:"dimensions"`
	Large      []LargeRow       `json:"large"`
	Loads      []ScaleLoad      `json:"loads,omitempty"`
	Rounds     int              `json:"rounds"` // of Loads
	Size       float64          `json:"size"`   // of Loads, as a multiple
}

// ScaleDimension is one table: a column for each size, a row for each figure.
type ScaleDimension struct {
	Name  string     `json:"name"`
	Sizes []int64    `json:"sizes"`
	Rows  []ScaleRow `json:"rows"`
}

// ScaleRow is one figure at each size; -1 where it does not apply.
type ScaleRow struct {
	Name    string    `json:"name"`
	Unit    string    `json:"unit"`
	Figures []float64 `json:"figures"`
}

// growth returns the last figure as a multiple of the first, if both are there and are CPU times.
func (r ScaleRow) growth() string {
	first, last := r.Figures[0], r.Figures[len(r.Figures)-1]
	if first <= 0 || last <= 0 || r.Unit != cpuUnit {
		return ""
	}
	return fmt.Sprintf("%.2f", last/first)
}

// put writes the figure of one size into the row of that name and unit, which it makes if there is none.
func (d *ScaleDimension) put(name, unit string, at int, f float64) {
	for i := range d.Rows {
		if d.Rows[i].Name == name && d.Rows[i].Unit == unit {
			d.Rows[i].Figures[at] = f
			return
		}
	}
	row := ScaleRow{Name: name, Unit: unit, Figures: make([]float64, len(d.Sizes))}
	for i := range row.Figures {
		row.Figures[i] = -1
	}
	row.Figures[at] = f
	d.Rows = append(d.Rows, row)
}

// Markdown returns the complete report.
func (r ScaleReport) Markdown() string {
	var p page
	p.say("Measured on %s in %s with %s, `appendonly no`. %s.", r.Began.Format(time.DateOnly), span(r.Took), r.Program.Name, r.Machine.text())
	if r.Quick {
		p.say(quickWarning)
	}
	for _, d := range r.Dimensions {
		var heads []string
		for _, size := range d.Sizes {
			heads = append(heads, grouped(size))
		}
		p.table("", "**"+d.Name+"**|", append(heads, "last ÷ first")...)
		for _, row := range d.Rows {
			p.row(row.Name, row.Unit, strings.Join(figures(row.Figures...), " | "), row.growth())
		}
	}
	r.largeTable(&p)
	if len(r.Loads) > 0 {
		p.say("The named loads ran with `appendfsync everysec`, at %g× their size. Each figure is a median; rounds: %d.", r.Size, r.Rounds)
	}
	return p.String() + BacklogReport{r.Loads}.Markdown()
}

// cpuUnit marks the rows in which growth is what matters.
const cpuUnit = "CPU µs/op"

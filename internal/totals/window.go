package totals

import (
	"slices"
	"strconv"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/decimal"
)

// Due returns when Close has something to do, Never if all windows are empty.
func (t *Total) Due() int64 {
	if t.closing {
		return t.closedMS
	}
	return max(t.firstMS, t.closedMS+t.EveryMS)
}

// cellsPerStep is how many cells Close merges in one step.
const cellsPerStep = 8

// Close ends the windows that are due at nowMS, and calls emit with the fields of each result. It
// takes about `limit` steps at most, and returns how many it took. emit must not change t.
func (t *Total) Close(nowMS, limit int64, emit func(fields [][]byte)) (steps int64) {
	for steps < limit && t.Due() <= nowMS {
		if !t.closing {
			t.closedMS, t.closing, t.firstMS = t.Due(), true, Never
		}
		by, r := t.rowFrom(t.nextRow)
		steps++
		if r == nil {
			t.closing, t.nextRow = false, ""
			continue
		}
		window, merged := t.window(r, t.closedMS)
		if window.count > 0 {
			emit(t.fields(by, &window))
		}
		t.dropUpTo(by, r, t.closedMS-t.WindowMS+t.EveryMS)
		t.nextRow, steps = by+"\x00", steps+merged/cellsPerStep
	}
	return steps
}

// rowFrom returns the first row whose value is not below `from`. r is nil if there is none.
func (t *Total) rowFrom(from string) (by string, r *row) {
	btrees.MapOf(&t.rows).Ascend(from, func(value string, first *row) bool {
		by, r = value, first
		return false
	})
	return by, r
}

// window merges the cells of a row that are in the window with an end, and counts them.
func (t *Total) window(r *row, endMS int64) (window cell, merged int64) {
	window.endMS = endMS
	for i := 0; i < len(r.cells) && r.cells[i].endMS <= endMS; i++ {
		if r.cells[i].endMS > endMS-t.WindowMS {
			window.merge(&r.cells[i])
			merged++
		}
	}
	return window, merged
}

// dropUpTo removes the cells of a row that end at endMS or before.
func (t *Total) dropUpTo(by string, r *row, endMS int64) {
	n := 0
	for ; n < len(r.cells) && r.cells[n].endMS <= endMS; n++ {
		t.cells, t.memory = t.cells-1, t.memory-r.cells[n].sizeBytes()
	}
	if n == len(r.cells) {
		btrees.MapOf(&t.rows).Delete(by)
		t.memory -= rowBytes + int64(len(by))
		return
	}
	t.firstMS = min(t.firstMS, r.cells[n].endMS)
	if n > 0 {
		r = t.own(by, r)
		r.cells = r.cells[n:]
	}
}

// EachOpen visits the results that the window which ends next after nowMS has so far.
func (t *Total) EachOpen(nowMS int64, visit func(fields [][]byte)) {
	btrees.MapOf(&t.rows).Scan(func(by string, r *row) bool {
		if window, _ := t.window(r, t.OpenEnd(nowMS)); window.count > 0 {
			visit(t.fields(by, &window))
		}
		return true
	})
}

// ownFields are the names that results have besides the field of BY.
var ownFields = []string{"from", "to", "count", "sum", "avg", "min", "max", "skipped"}

// fields returns the entry for one value of BY in a window.
func (t *Total) fields(by string, window *cell) (fields [][]byte) {
	add := func(name, value string) { fields = append(fields, []byte(name), []byte(value)) }
	addFigure := func(name string, f figure) {
		if f.n == 0 {
			add(name, "")
		} else {
			add(name, f.value.String())
		}
	}
	add("from", strconv.FormatInt(max(window.endMS-t.WindowMS, t.beganMS), 10))
	add("to", strconv.FormatInt(window.endMS, 10))
	if name := t.by.Name(); slices.Contains(ownFields, name) {
		add("by-"+name, by)
	} else if t.By != "" {
		add(name, by)
	}
	add("count", strconv.FormatInt(window.count, 10))
	if t.Sum != "" {
		add("sum", window.sum.value.String())
	}
	if t.Min != "" {
		addFigure("min", window.min)
	}
	if t.Max != "" {
		addFigure("max", window.max)
	}
	if t.Sum != "" {
		mean, _ := window.sum.value.Quo(decimal.Int(window.sum.n))
		addFigure("avg", figure{mean, window.sum.n})
	}
	if t.Sum != "" || t.Min != "" || t.Max != "" {
		add("skipped", strconv.FormatInt(window.skipped, 10))
	}
	return fields
}

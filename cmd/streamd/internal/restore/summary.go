package restore

import (
	"errors"
	"fmt"
	"io"
	"math"
	"text/tabwriter"
	"time"

	"github.com/streamd/streamd/server/backup"
)

// Summary is a Catalog as streamd backup list and verify show it.
type Summary struct {
	Histories []historySummary `json:"histories"`
	Faults    []string         `json:"faults"`
	Warnings  []string         `json:"warnings"`
	// NewestMS is the time of the newest state that has all shards. It is 0 if there is none, or if
	// no history was chosen among several.
	NewestMS  int64 `json:"newest_ms"`
	Encrypted bool  `json:"encrypted"`
}

type historySummary struct {
	ID      string          `json:"id"`
	Current bool            `json:"current"`
	Backups []backupSummary `json:"backups"`
	Spans   []backup.Span   `json:"spans"`
	Shards  []shardSummary  `json:"shards"` // shards of the newest era
}

type backupSummary struct {
	Number  int    `json:"number"`
	AtMS    int64  `json:"at_ms"`
	Cluster string `json:"cluster"`
}

type shardSummary struct {
	Shard   uint16 `json:"shard"`
	UntilMS int64  `json:"until_ms"`
}

// Summary describes the catalog, with the warnings of a restore of a history, which may be "".
func (c *Catalog) Summary(history string, now time.Time) Summary {
	s := Summary{Histories: []historySummary{}, Faults: []string{}, Warnings: []string{}, Encrypted: c.encrypted}
	for _, l := range c.lineages {
		s.Histories = append(s.Histories, l.summary())
	}
	for _, fault := range c.Faults() {
		s.Faults = append(s.Faults, fault.Error())
	}
	r := Request{History: history}
	if l, err := c.chooseLineage(r); err == nil {
		if p := l.planNewest(math.MaxInt64); p != nil {
			s.NewestMS = p.ms
		}
	}
	// A listing in the middle of a round shows some shards ahead of the others.
	if p, err := c.plan(r); err == nil {
		s.Warnings = append(append(s.Warnings, p.lineage.lagging(now.Add(-uploadTime).UnixMilli())...), c.caveats(p)...)
	} else if len(s.Faults)+len(c.orphans) > 0 || now.Sub(time.UnixMilli(s.NewestMS)) > uploadTime {
		s.Warnings = append(s.Warnings, "a plain restore fails: "+err.Error())
	}
	return s
}

func (l *lineage) summary() historySummary {
	h := historySummary{l.id, l.current, []backupSummary{}, []backup.Span{}, []shardSummary{}}
	for _, r := range l.records {
		if !r.isEra() && r.single.Fault == nil {
			h.Backups = append(h.Backups, backupSummary{r.single.Number, r.FromMS, r.Cluster})
		}
	}
	if l.history != nil {
		h.Spans = append(h.Spans, l.history.Spans()...)
		for _, sh := range l.last((*record).isEra).Shards {
			h.Shards = append(h.Shards, shardSummary{sh.Group, sh.UntilMS})
		}
	}
	return h
}

// Print writes a table of the times that can be restored and of the gaps, and then the faults.
func (s Summary) Print(w io.Writer, now time.Time) error {
	text := "\tFROM\tUNTIL\tAGE\tOF\tHISTORY\n"
	until := func(ms int64) string {
		if ms == 0 {
			return "no upload\t"
		}
		return fmt.Sprintf("%s\t%v", ShowMoment(ms), max(now.Sub(time.UnixMilli(ms)), 0).Round(time.Second))
	}
	for _, h := range s.Histories {
		for _, b := range h.Backups {
			text += fmt.Sprintf("manifests/%08d.json\t\t%s\t%s\t%.8s\n", b.Number, until(b.AtMS), showCluster(b.Cluster), h.ID)
		}
		var endMS int64
		for _, span := range h.Spans {
			if endMS != 0 && endMS+1 < span.FromMS {
				text += fmt.Sprintf("gap\t%s\t%s\t\t\t\n", ShowMoment(endMS+1), ShowMoment(span.FromMS-1))
			}
			text += fmt.Sprintf("any moment\t%s\t%s\t%s\t%.8s\n",
				ShowMoment(span.FromMS), until(span.UntilMS), showCluster(span.Cluster), h.ID)
			endMS = max(endMS, span.UntilMS)
		}
		for _, sh := range h.Shards {
			if len(h.Shards) > 1 {
				text += fmt.Sprintf("%s\t\t%s\t\t%.8s\n", showShard(sh.Shard), until(sh.UntilMS), h.ID)
			}
		}
		if endMS == 0 && len(h.Shards) > 0 {
			text += new(backup.GapError).Error() + "\n"
		}
	}
	for _, h := range s.Histories {
		if h.Current && len(s.Histories) > 1 {
			text += fmt.Sprintf("history %.8s is current\n", h.ID)
		}
	}
	if s.Encrypted {
		text += "the backups are encrypted\n"
	} else {
		text += "the backups are not encrypted\n"
	}
	for _, warning := range s.Warnings {
		text += warning + "\n"
	}
	for _, fault := range s.Faults {
		text += "damage: " + fault + "\n"
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, err := io.WriteString(table, text)
	return errors.Join(err, table.Flush())
}

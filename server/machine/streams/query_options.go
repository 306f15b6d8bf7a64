package streams

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func queryXCfgGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := infoStream(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n := o.Stream.Counted()
	settings := m.Policies().Explain(policy.OfStreams, o.Key(), "", o.Stream.Options())
	lacks, warnings := policy.Lacking(settings), warningsAt(m, op, settings)
	without := withoutField(m, op, o)
	delayedOnDisk := o.Stream.DelayedDiskBytes()
	optional := min(len(lacks), 1) + min(len(warnings), 1) + int(min(without, 1)+min(delayedOnDisk, 1))
	later := infoSettings(w, settings, 15+optional)
	infoInt(w, "trimmed", n.Trimmed)
	infoInt(w, "deleted-acked", n.DeletedAcked)
	infoInt(w, "rejected", n.Rejected+o.Rejected)
	infoInt(w, "delayed", n.Delayed)
	infoInt(w, "lost", n.Lost)
	later, newest := splitSettings(later, 5)
	infoValues(w, later)
	infoInt(w, "expired", n.Expired)
	infoInt(w, "replaced", n.Replaced)
	infoInt(w, "deduplicated", n.Deduplicated)
	infoInt(w, "missed", n.Missed)
	infoInt(w, "filtered", n.Filtered)
	infoInt(w, "lost-results", n.LostResults)
	infoInt(w, "trace-since", historySince(o, m.AsOfMS()))
	infoInt(w, "trace-bytes", o.Stream.History().DataBytes())
	infoInt(w, "bytes-memory", o.Stream.DataBytes()-o.Stream.DiskBytes())
	infoInt(w, "bytes-disk", o.Stream.DiskBytes())
	infoValues(w, newest)
	infoMissing(w, lacks)
	infoWithout(w, without)
	infoWarnings(w, warnings)
	if delayedOnDisk > 0 {
		infoInt(w, "bytes-disk-delayed", delayedOnDisk)
	}
	return 0
}

func queryXGroupCfgGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := namedGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	n := o.Groups.Counted(g)
	settings := m.Policies().Explain(policy.OfGroups, o.Key(), string(op.Group), g.Options())
	lacks, warnings := policy.Lacking(settings), warningsAt(m, op, settings)
	without := withoutField(m, op, o)
	later := infoSettings(w, settings, 7+min(len(lacks), 1)+min(len(warnings), 1)+int(min(without, 1)))
	infoInt(w, "retried", n.Retried)
	infoInt(w, "timeouts", n.Timeouts)
	infoInt(w, "dead-letters", n.DeadLetters)
	infoInt(w, "lost", n.Lost)
	infoInt(w, "dead-letters-waiting", g.NumStuck())
	infoValues(w, later)
	infoInt(w, "expired", n.Expired)
	infoInt(w, "filtered", n.Filtered)
	infoMissing(w, lacks)
	infoWithout(w, without)
	infoWarnings(w, warnings)
	return 0
}

// missing is the label, in replies that show options, for an option that is not set although
// another option needs it.
const missing = "missing"

// infoMissing adds a pair to a map if some options need others that are not set.
func infoMissing(w *resp.Writer, lacks []policy.Lack) {
	var lines []string
	for _, l := range lacks {
		lines = append(lines, l.String())
	}
	if len(lines) > 0 {
		w.BulkString(missing)
		w.BulkString(strings.Join(lines, "; "))
	}
}

// infoSettings begins a map for the options in force and `more` other pairs. It writes the options
// of release 0.2.0, and returns the others. The caller writes those after its counters, so that all
// pairs of that release keep their positions.
func infoSettings(w *resp.Writer, settings []policy.Setting, more int) (later []policy.Setting) {
	w.Map(len(settings) + more)
	settings, later = splitSettings(settings, 2)
	infoValues(w, settings)
	return later
}

// splitSettings separates the options that a feature level has from those that came later.
func splitSettings(settings []policy.Setting, level int) (known, later []policy.Setting) {
	first := slices.IndexFunc(settings, func(s policy.Setting) bool { return s.Option.Row().Since > level })
	if first < 0 {
		return settings, nil
	}
	return settings[:first], settings[first:]
}

func infoValues(w *resp.Writer, settings []policy.Setting) {
	for _, s := range settings {
		w.BulkString(s.Option.String())
		w.BulkString(s.Text)
	}
}

// ShowPolicies writes the reply of XPOLICY LIST.
func ShowPolicies(w *resp.Writer, all []policy.Policy) {
	w.Array(len(all))
	for i := range all {
		p := &all[i]
		pairs := 2 + p.Values.Len()
		if p.Group != "" {
			pairs++
		}
		w.Map(pairs)
		w.BulkString("name")
		w.BulkString(p.Name)
		w.BulkString("match")
		w.BulkString(p.Match)
		if p.Group != "" {
			w.BulkString("group")
			w.BulkString(p.Group)
		}
		for _, v := range p.Values.All() {
			w.BulkString(v.Option.String())
			w.BulkString(v.Canonical())
		}
	}
}

func queryXPolicyList(m *machine.Machine, _ *machine.Op, w *resp.Writer) machine.Result {
	ShowPolicies(w, m.Policies().All())
	return 0
}

// queryXPolicyExplain answers which options are in force for a key, or for a group of it, and where
// each comes from. Neither has to exist. The last rows name options that are needed and not set,
// and give warnings.
func queryXPolicyExplain(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	settings := settingsAt(m, op)
	lacks, warnings := policy.Lacking(settings), warningsAt(m, op, settings)
	w.Array(len(settings) + len(lacks) + len(warnings))
	for _, s := range settings {
		w.Array(3)
		w.BulkString(s.Option.String())
		w.BulkString(s.Text)
		w.BulkString(s.Source())
	}
	for _, l := range lacks {
		w.Array(3)
		w.BulkString(missing)
		w.BulkString(l.Need.String())
		w.BulkString(l.String())
	}
	for _, x := range warnings {
		w.Array(3)
		w.BulkString(warning)
		w.BulkString(x.About)
		w.BulkString(x.Text)
	}
	return 0
}

// settingsAt returns the options in force for the group that op names, or for the stream if it
// names none.
func settingsAt(m *machine.Machine, op *machine.Op) []policy.Setting {
	scope, own := policy.OfStreams, policy.Values{}
	if op.Group != nil {
		scope = policy.OfGroups
	}
	if o := m.Lookup(op.DB, op.Key); o != nil && o.Type() == machine.TypeStream {
		if scope == policy.OfStreams {
			own = o.Stream.Options()
		} else if g := o.Groups.Get(op.Group); g != nil {
			own = g.Options()
		}
	}
	return m.Policies().Explain(scope, string(op.Key), string(op.Group), own)
}

// Lacking returns the options that need another option that is not set. It lists only the cases in
// which op set or removed one of the two options. Call it after op has been applied.
func Lacking(m *machine.Machine, op *machine.Op) (list []policy.Lack) {
	if op.Kind == machine.XPolicySet {
		p := PolicyOf(op)
		return m.Policies().Lacking(&p)
	}
	pairs, _ := optionsOf(op)
	if len(pairs) == 0 {
		return nil
	}
	for _, l := range policy.Lacking(settingsAt(m, op)) {
		for i := 0; i < len(pairs); i += 2 {
			if o, _ := policy.Find(pairs[i]); l.Touches(o) {
				list = append(list, l)
				break
			}
		}
	}
	return list
}

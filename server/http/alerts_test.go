package http

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

// alarm describes how to cause an alarm of packaging/monitoring/alerts.yml. before runs first, and
// must not raise it.
type alarm struct{ before, cause func(r *rig) }

func doing(commands ...string) func(*rig) { return func(r *rig) { r.do(commands...) } }

func alarms() map[string]alarm {
	fullLog := alarm{doing("SET k v"), (*rig).fillDisk}
	return map[string]alarm{
		"StreamdFinding":          {doing("SET k v"), doing("CONFIG SET maxmemory 1")},
		"StreamdNotReady":         fullLog,
		"StreamdWritesRefused":    fullLog,
		"StreamdDiskNearlyFull":   {diskWith(11), diskWith(9)},
		"StreamdDiskFilling":      {diskWith(21), diskWith(19)},
		"StreamdMemoryNearlyFull": {doing("SET k v", "CONFIG SET maxmemory 1gb"), doing("CONFIG SET maxmemory 1")},
		"StreamdClientsNearlyFull": {doing("CONFIG SET maxclients 100"), func(r *rig) {
			for range 95 {
				r.t.Cleanup(r.ex.NewClient(executor.ClientOptions{User: session.DefaultUser}).Close)
			}
		}},
		"StreamdSnapshotFailed": {doing("SET k v", "SAVE"), func(r *rig) {
			r.disk.SetSpace(1)
			if r.try("SAVE") == nil {
				r.t.Error("a snapshot had room on a full disk")
			}
		}},
		"StreamdQueueStalled":      {doing("XADD jobs 1500000000000-1 a 1"), doing("XGROUP CREATE jobs g 0")},
		"StreamdQueueWithoutGroup": {doing("XADD jobs 1500000000000-1 a 1"), doing("XPOLICY SET p MATCH jobs RETRY yes")},
		"StreamdQueueLate": {doing("XADD jobs 1500000000000-1 a 1"),
			doing("XGROUP CREATE jobs g 0", "XREADGROUP GROUP g c STREAMS jobs >")},
		"StreamdLagGrows": {doing("XGROUP CREATE jobs g $ MKSTREAM"), func(r *rig) {
			for range 1001 {
				r.do("XADD jobs * a 1")
			}
			r.figures()
			r.do("XADD jobs * a 1")
		}},
		"StreamdEntryStuck": {doing("XADD jobs 1-1 a 1", "XGROUP CREATE jobs g 0", "XREADGROUP GROUP g c STREAMS jobs >"),
			doing("XCLAIM jobs g c 0 1-1 IDLE 7200000")},
		"StreamdJobRunsLong": {
			doing("XADD jobs * a 1", "XGROUP CREATE jobs g 0", "XREADGROUP GROUP g c WITHRECEIPTS STREAMS jobs >"),
			func(r *rig) { r.ahead.Add(int64(2 * time.Hour)) },
		},
		"StreamdDeliveriesFail": {doing("XGROUP CREATE jobs g 0 MKSTREAM RETRY yes"),
			func(r *rig) { r.settle(20, "XNACK jobs g FATAL IDS 1") }},
		"StreamdTrimmedUnread": {doing("XGROUP CREATE jobs g 0 MKSTREAM RETRY yes", "XADD jobs MAXLEN 1 * a 1"),
			doing("XADD jobs MAXLEN 1 * a 1")},
		"StreamdKeyStuck": {
			doing("XADD jobs 1500000000000-1 a 1", "XGROUP CREATE jobs g 0 KEYORDER yes",
				"XREADGROUP GROUP g c STREAMS jobs >"),
			func(r *rig) {
				r.do("XADD jobs 1500000000000-2 a 1")
				r.figures()
			},
		},
		"StreamdResultsLost": {doing("XTOTAL SET jobs n WINDOW 10ms TO text"), func(r *rig) {
			r.do("SET text a")
			r.do("XADD jobs * a 1")
			<-time.After(20 * time.Millisecond)
			r.do("XLEN jobs") // ends the window
		}},
		"StreamdScheduleMissed": {doing("XGROUP CREATE jobs g 0 MKSTREAM"), func(r *rig) {
			r.do("XSCHEDULE SET jobs tick EVERY 10ms OVERLAP no * a 1")
			<-time.After(30 * time.Millisecond) // two runs at least
			r.do("XLEN jobs")                   // makes the runs that are due
		}},
		"StreamdGroupPaused": {doing("XGROUP CREATE jobs g 0 MKSTREAM"), doing("XGROUP CFGSET jobs g PAUSED yes")},
		"StreamdDeletedEarly": {
			doing("XGROUP CREATE jobs g 0 MKSTREAM", "XCFGSET jobs KEEP 1d MAXLEN 1 OVERFLOW REJECT", "XADD jobs * a 1"),
			func(r *rig) {
				r.do("XREADGROUP GROUP g c NOACK STREAMS jobs >", "XADD jobs * a 1")
				r.ex.Look(func(*session.Node) { r.ex.Tick() }) // the first tick counts the deletion
			},
		},
		"StreamdDeadLetters": {
			doing("XADD jobs 1-1 a 1", "XGROUP CREATE jobs g 0 VISIBILITY 1h MAXDELIVER 1",
				"XREADGROUP GROUP g c STREAMS jobs >"),
			doing("XNACK jobs g FAIL IDS 1 1-1"),
		},
		"StreamdDeadLettersWaiting": {
			doing("XADD jobs 1-1 a 1", "XGROUP CREATE jobs g 0 VISIBILITY 1h MAXDELIVER 1 DLQ failed",
				"XREADGROUP GROUP g c STREAMS jobs >", "RPUSH failed x"),
			doing("XNACK jobs g FAIL IDS 1 1-1"),
		},
		"StreamdKeyOnHold": {doing("SET k v"), func(r *rig) {
			r.node.Machine.SetHolds([]machine.Hold{{Key: "k", Work: machine.WorkExpiry}})
		}},
		"StreamdSourceAway":    {sourceIn("connected"), sourceIn("connecting")},
		"StreamdNoQuorum":      {member(facts.Online, 0), member(facts.Online, -1)},
		"StreamdNodeAway":      {member(facts.Online, 0), member(facts.Suspect, 0)},
		"StreamdReplicaBehind": {member(facts.Online, 0), countsAs(counted{lagMS: 11_000})},
		"StreamdManyElections": {countsAs(counted{won: 1}), countsAs(counted{won: 7})},

		"StreamdDiskReserveReached": bundlesWith(session.DiskStatus{Full: true}),
		"StreamdBundlesDamaged":     bundlesWith(session.DiskStatus{Damaged: 1}),
		"StreamdBundlesHealed":      bundlesWith(session.DiskStatus{Healed: 1}),
		"StreamdBundlesUnwritten":   bundlesWith(session.DiskStatus{WriteErrors: 1}),
		"StreamdDiskStalls":         bundlesWith(session.DiskStatus{Stalls: 101}),

		"StreamdBackupBehind":  backupWith(session.BackupStatus{BehindMS: 301_000}),
		"StreamdBackupFailing": backupWith(session.BackupStatus{Err: os.ErrPermission}),
		"StreamdBackupGap":     backupWith(session.BackupStatus{Gaps: 1}),
	}
}

// fixedSource reports the state of a link.
type fixedSource struct {
	session.Host
	state string
}

func (s fixedSource) Following() *session.Following {
	return &session.Following{State: s.state, Shards: []int{0}}
}

func sourceIn(state string) func(*rig) {
	return func(r *rig) { r.ex.Look(func(n *session.Node) { n.Host = fixedSource{n.Host, state} }) }
}

// fixedDisk reports a status.
type fixedDisk struct {
	session.Disk
	status session.DiskStatus
}

func (d fixedDisk) Status() session.DiskStatus { return d.status }

func bundlesWith(status session.DiskStatus) alarm {
	return alarm{doing(), func(r *rig) { r.ex.Look(func(n *session.Node) { n.Disk = fixedDisk{status: status} }) }}
}

type fixedUploader struct {
	session.Uploader
	status session.BackupStatus
}

func (u fixedUploader) Status() session.BackupStatus { return u.status }

func backupWith(status session.BackupStatus) alarm {
	with := func(status session.BackupStatus) func(*rig) {
		status.Enabled = true
		return func(r *rig) { r.ex.Look(func(n *session.Node) { n.Uploader = fixedUploader{status: status} }) }
	}
	return alarm{with(session.BackupStatus{BehindMS: 10_000}), with(status)}
}

// TestAlarms causes each alarm. Those for servers that do not answer need Prometheus itself: see
// tests/packaging.
func TestAlarms(t *testing.T) {
	text, err := os.ReadFile("../../packaging/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	const fold = "\n          "
	plain := strings.NewReplacer(">-"+fold, "", fold, " ", `{job!=""}`, "", `job!="",`, "").Replace(string(text))
	known := alarms()
	for _, m := range regexp.MustCompile(`alert: (\w+)\n +expr: (.+)\n`).FindAllStringSubmatch(plain, -1) {
		name, expr := m[1], m[2]
		// An alert about groups may have a second part for the totals. Each must work alone.
		parts := strings.Split(expr, " or on (job, instance) ")
		a, ok := known[name]
		delete(known, name)
		if !ok {
			if name != "StreamdDown" && name != "StreamdAbsent" {
				t.Errorf("nothing here causes %s", name)
			}
			continue
		}
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			a.before(r)
			r.figures()
			if slices.ContainsFunc(parts, r.raised) {
				t.Errorf("%s is raised without cause", expr)
			}
			a.cause(r)
			r.figures()
			if slices.ContainsFunc(parts, func(part string) bool { return !r.raised(part) }) {
				t.Errorf("%s is silent:\n%s", expr, r.scrapes[len(r.scrapes)-1])
			}
		})
	}
	if len(known) > 0 {
		t.Errorf("there is no alarm for %v", known)
	}
}

// TestFullDiskIsTold: while the disk is full and writes are refused, the server reports that it is
// not ready. It is ready again once there is room.
func TestFullDiskIsTold(t *testing.T) {
	r := newRig(t)
	r.fillDisk()
	r.has(r.figures(), "streamd_log_writable 0", "streamd_ready 0")
	if w := r.ask(request{path: "/readyz"}); w.Code != 503 || !strings.Contains(w.Body.String(), "it refuses writes") {
		t.Errorf("/readyz: %d, %s", w.Code, w.Body)
	}
	r.disk.SetSpace(0)
	for deadline := time.Now().Add(suite.Timeout); r.ask(request{path: "/readyz"}).Code != 200; {
		if time.Now().After(deadline) {
			t.Fatal("there is room again, and it is not ready")
		}
		time.Sleep(10 * time.Millisecond) // the log checks once a second
	}
	r.has(r.figures(), "streamd_log_writable 1", "streamd_ready 1")
}

// try runs a command and returns its error.
func (r *rig) try(command string) error {
	client := r.ex.NewClient(executor.ClientOptions{User: session.DefaultUser})
	defer client.Close()
	v, err := client.Do(context.Background(), strings.Fields(command)...)
	if err == nil {
		err = v.Err()
	}
	return err
}

// fillDisk writes until writes are refused. The write that reaches the end of the disk may be in
// doubt.
func (r *rig) fillDisk() {
	r.disk.SetSpace(2 << 20)
	value := strings.Repeat("x", 32<<10)
	for range 1000 {
		switch err := r.try("SET k " + value); {
		case err == nil || strings.HasPrefix(err.Error(), "INDOUBT"):
		case strings.HasPrefix(err.Error(), "MISCONF"):
			return
		default:
			r.t.Fatal(err)
		}
	}
	r.t.Fatal("the disk does not fill")
}

func diskWith(percent int64) func(*rig) {
	return func(r *rig) { r.http.space = func(string) (int64, int64, bool) { return percent, 100, true } }
}

// member makes the server one of two nodes of a cluster with one shard. leader is the shard's
// leader.
func member(other facts.Health, leader int) func(*rig) {
	return func(r *rig) {
		t, err := session.NewTopology(session.Topology{
			Healthy: true,
			Nodes: []session.ClusterNode{
				{ID: session.ClusterID("a"), Contact: facts.Contact{Connected: true}},
				{ID: session.ClusterID("b"), Contact: facts.Contact{Health: other}},
			},
			Shards: []session.ClusterShard{
				{
					ID:       session.ClusterID("0"),
					Leader:   leader,
					Slots:    []facts.SlotRange{{From: 0, To: machine.Slots - 1}},
					Replicas: []session.Replica{{Node: 0}, {Node: 1}},
				},
			},
		})
		if err != nil {
			r.t.Fatal(err)
		}
		r.node.Topology.Store(t)
	}
}

// counted has the figures of a node about its only shard.
type counted struct{ won, lagMS int64 }

func countsAs(c counted) func(*rig) {
	return func(r *rig) {
		member(facts.Online, 0)(r)
		r.node.Figures = c
	}
}

// Shard implements session.ClusterFigures.
func (c counted) Shard(string) *session.ShardFigures {
	return &session.ShardFigures{
		Changes:  session.Figures{{Name: "elections_won", Value: c.won}, {Name: "failovers", Value: c.won}},
		Replicas: []session.Figures{{{Name: "node", Value: session.ClusterID("b")}, {Name: "lag_ms", Value: c.lagMS}}},
	}
}

// Log implements session.ClusterFigures.
func (counted) Log() session.Figures { return nil }

// raised reports whether the expression of an alarm is true. It supports only the functions that
// the alarms use. A range holds the last two scrapes.
func (r *rig) raised(expr string) bool {
	for _, part := range strings.Split(expr, " and ") {
		m := regexp.MustCompile(`^(.+) (<|>|==) ([0-9.]+)$`).FindStringSubmatch(part)
		if m == nil {
			r.t.Fatalf("%s is not understood", part)
		}
		limit, _ := strconv.ParseFloat(m[3], 64)
		if !slices.ContainsFunc(r.values(m[1]), func(v float64) bool {
			return m[2] == "<" && v < limit || m[2] == ">" && v > limit || m[2] == "==" && v == limit
		}) {
			return false
		}
	}
	return true
}

// values returns the values of an expression without a comparison.
func (r *rig) values(expr string) []float64 {
	if m := regexp.MustCompile(`^(?:max|sum) by \([a-z_, ]+\) \((.+)\)$`).FindStringSubmatch(expr); m != nil {
		return r.values(m[1]) // each has one series only
	}
	if left, right, ok := strings.Cut(expr, " / "); ok {
		return combine(r.values(left), r.values(right), func(a, b float64) float64 { return a / b })
	}
	if of, ok := strings.CutPrefix(expr, "time() - "); ok {
		return combine([]float64{float64(time.Now().Unix())}, r.values(of), func(a, b float64) float64 { return a - b })
	}
	now := r.scrapes[len(r.scrapes)-1]
	m := regexp.MustCompile(`^(min_over_time|deriv|increase|changes)\((\w+)\[\w+\]\)$`).FindStringSubmatch(expr)
	if m == nil {
		return series(now, expr)
	}
	if len(r.scrapes) < 2 {
		return nil
	}
	return combine(series(r.scrapes[len(r.scrapes)-2], m[2]), series(now, m[2]), func(a, b float64) float64 {
		if m[1] == "min_over_time" {
			return min(a, b)
		}
		if m[1] == "changes" && a != b {
			return 1
		}
		return b - a
	})
}

func combine(a, b []float64, with func(a, b float64) float64) (list []float64) {
	for i := range min(len(a), len(b)) {
		list = append(list, with(a[i], b[i]))
	}
	return list
}

// series returns the values of NAME or NAME{label!="value"}.
func series(figures, selector string) (list []float64) {
	name, not, _ := strings.Cut(strings.TrimSuffix(selector, "}"), "{")
	for line := range strings.Lines(figures) {
		m := regexp.MustCompile(`^` + name + `(?:\{(.*)\})? (\S+)\n$`).FindStringSubmatch(line)
		if m == nil || not != "" && strings.Contains(m[1], strings.Replace(not, "!=", "=", 1)) {
			continue
		}
		v, err := strconv.ParseFloat(m[2], 64)
		if err != nil {
			panic(fmt.Sprint(line, err))
		}
		list = append(list, v)
	}
	return list
}

package restore

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cmd/streamd/internal/moment"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/suite"
)

// story is what happens to one target. It knows from the writers, not from the reading code, which
// writes each object bears witness of.
type story struct {
	*deployment // the one with the real data
	random      *rand.Rand
	scratch     string
	authors     []*deployment      // of the real data, in order
	witnesses   map[string][]write // by the name of an object
	earlier     map[string][]byte  // the target at an earlier time
	safe        []write            // the writes that a healthy backup has uploaded
	told        string             // the slips so far

	points    []point  // restore points of the real data
	damaged   bool     // a slip has left a fault that verify may find
	streams   []string // the keys of deleteStream
	deletions int      // calls of deleteStream
}

func newStory(t *testing.T, seed uint64, shards int) *story {
	s := &story{random: rand.New(rand.NewPCG(seed, 53)), scratch: t.TempDir(), witnesses: map[string][]write{}}
	to := site{target: objects.Dir(crashfs.New(), "/target")}
	if seed%8 >= 6 {
		to.encrypt(t)
	}
	s.deployment = deploy(t, to, "real", backup.Origin{Lineage: "real"}, make([][]write, shards))
	s.authors = []*deployment{s.deployment}
	return s
}

func (s *story) begin() {
	s.upload()
	s.work()
	s.earlier = s.objects()
	s.work()
}

func (s *story) objects() map[string][]byte {
	all := map[string][]byte{}
	for info, err := range s.target.List(s.t.Context(), "") {
		must(s.t, err)
		all[info.Name], err = objects.Get(s.t.Context(), s.target, info.Name, 1<<20)
		must(s.t, err)
	}
	return all
}

func (s *story) names(pattern string) []string {
	re := regexp.MustCompile(pattern)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects())), func(name string) bool { return !re.MatchString(name) })
}

func (s *story) remove(names ...string) {
	for _, name := range names {
		must(s.t, s.target.Delete(s.t.Context(), name))
	}
}

func (s *story) cut(name string) {
	data := s.objects()[name]
	s.remove(name)
	must(s.t, s.target.Put(s.t.Context(), name, data[:len(data)/2]))
}

// witness runs an action that ends with all writes so far uploaded, and notes the new objects.
func (s *story) witness(action func()) {
	before := s.objects()
	action()
	shardOf := regexp.MustCompile(`^history/(?:now/\d+-(\d)-.*head|\d+/(\d)/.*changes)$`)
	for name := range s.objects() {
		if _, old := before[name]; old {
			continue
		}
		if m := shardOf.FindStringSubmatch(name); m != nil {
			s.witnesses[name] = s.logs[max(int((m[1] + m[2])[0])-'1', 0)]
		} else if path.Ext(name) == ".json" {
			s.witnesses[name] = slices.Concat(s.logs...)
		}
	}
}

func (s *story) work() {
	for range 1 + s.random.IntN(2) {
		s.write()
		s.witness(func() { pass(rigInterval + time.Duration(s.random.IntN(900))*time.Millisecond) })
		if s.healthy() {
			for _, log := range s.logs {
				s.safe = append(s.safe, log[len(log)-1])
			}
		}
	}
}

func (s *story) singleBackup() {
	s.write()
	s.witness(func() { s.backUp(0) })
}

func (s *story) replacement() *deployment {
	s.kill()
	pass(time.Minute)
	return deploy(s.t, s.site, "empty", backup.Origin{Lineage: "empty"}, make([][]write, len(s.logs)))
}

func (s *story) rollBack(prefix string) {
	s.remove(s.names("^" + prefix)...)
	for name, data := range s.earlier {
		if strings.HasPrefix(name, prefix) {
			must(s.t, s.target.Put(s.t.Context(), name, data))
		}
	}
}

func (s *story) anyObject() string {
	names := s.names("/")
	return names[s.random.IntN(len(names))]
}

type slip struct {
	name string
	do   func(*story)
}

var (
	lagging = slip{"a lagging shard", func(s *story) {
		s.nodes[len(s.nodes)-1].access.denied.Store(true)
		s.work()
		s.work()
	}}
	quickStop = slip{"a backup and a stop in one second", func(s *story) {
		s.singleBackup()
		s.write()
		s.witness(s.stop)
	}}
	emptyBackup   = slip{"a backup of an empty replacement", func(s *story) { s.replacement().backUp(0) }}
	emptyTakeover = slip{"a takeover by an empty replacement", func(s *story) {
		d := s.replacement()
		d.upload()
		d.stop()
	}}
	cutCopy = slip{"a copy that was cut off", func(s *story) {
		changes := s.names(`changes$`)
		s.remove(append(s.names("^history/now/"), changes[max(len(changes)-1, 0):]...)...)
	}}

	whileRunning = []slip{
		lagging, {"work", (*story).work}, {"a single backup", (*story).singleBackup},
		{"a takeover by a restored server", (*story).goBack},
		{"an old disk image", (*story).startOldImage}, {"a drill, and a takeover back", (*story).drillAndReturn},
		{"a power cut", (*story).cutPower}, {"backup-keep passes", (*story).age},
		{"changed bytes in a bundle", (*story).spoilBundle}, {"a deletion in a gap", (*story).deleteInGap},
		{"a recovery", (*story).recoverAll}, {"the advice of the findings", (*story).followFindings},
		{"forget", (*story).forgetOthers},
	}
	endings = []slip{
		quickStop, emptyBackup, emptyTakeover, {"a drill that goes on", (*story).drillAndDie},
		{"a kill", func(s *story) { s.kill() }}, {"a stop", func(s *story) { s.witness(s.stop) }},
	}
	afterwards = []slip{
		cutCopy,
		{"a lost object", func(s *story) { s.remove(s.anyObject()) }},
		{"a cut object", func(s *story) { s.cut(s.anyObject()) }},
		{"rolled-back heads", func(s *story) { s.rollBack("history/now/") }},
		{"a rolled-back history", func(s *story) { s.rollBack("history/") }},
	}
)

// outcome is what an operator sees of a restore.
type outcome struct {
	err   error
	about string // the state that was restored
	notes string
	keys  map[string]bool
}

func (o outcome) lacks(w write) bool { return w.key != "" && !o.keys[w.key] }

func (s *story) newBuilder(from *Source, report Report) *builder {
	shelf, err := openScratch(s.t.Context(), s.scratch, from.origin)
	must(s.t, err)
	s.t.Cleanup(shelf.close)
	return &builder{Options: Options{Report: report, Databases: 1}, bundleCache: shelf}
}

func (s *story) restore(r Request) (o outcome) {
	report := Report{Note: func(text string) { o.notes += text + "\n" }}
	from, err := Open(s.t.Context(), s.forReading(), r, report)
	if err != nil {
		return outcome{err: err}
	}
	b := s.newBuilder(from, report)
	o.err = from.run(b, func() error { return errors.Join(b.divide(1), b.complete(report)) })
	if o.err == nil {
		from.noteFaults(report)
		o.about, o.keys = from.String(), map[string]bool{}
		b.shards[0].EachKey(0, func(key string, _ machine.ValueType) { o.keys[strings.Clone(key)] = true })
	}
	return o
}

// momentsIn returns the times in a text.
func (s *story) momentsIn(text string) (all []int64) {
	for _, shown := range regexp.MustCompile(`\d{4}-\d\d-\d\d[T ][\d:.]+(Z| UTC|[+-]\d\d:\d\d)`).FindAllString(text, -1) {
		ms, err := moment.Start(shown, time.Now())
		must(s.t, err)
		all = append(all, ms)
	}
	return all
}

// violation checks a restore that has succeeded: the result has every write up to the printed
// moment, and the notes name all newer data of which the target has a trace.
func (s *story) violation(o outcome) string {
	printedMS := slices.Min(s.momentsIn(o.about))
	if !slices.ContainsFunc(s.authors, func(d *deployment) bool {
		return !slices.ContainsFunc(slices.Concat(d.logs...), func(w write) bool { return w.ms < printedMS && o.lacks(w) })
	}) {
		return "writes before the printed moment are missing"
	}
	mentionedMS := slices.Max(append(s.momentsIn(o.notes), 0))
	for _, name := range s.names("/") {
		unmentioned := func(w write) bool { return o.lacks(w) && w.ms > mentionedMS }
		if slices.ContainsFunc(s.witnesses[name], unmentioned) && !strings.Contains(o.notes, name) {
			return name + " shows newer data, which was not mentioned"
		}
	}
	if len(s.names(`\.head$`)) == 0 && len(s.names(`\.base$`)) > 0 && !strings.Contains(o.notes, ".head") {
		return "the loss of the heads was not mentioned"
	}
	return ""
}

// check restores a state. If that is refused, it follows each offer of the real data. An offer may
// be refused once more, because only a restore reads all objects.
func (s *story) check(r Request, refusals int) {
	o := s.restore(r)
	switch unsure, ok := errors.AsType[*UnsureError](o.err); {
	case ok && refusals < 2:
		for _, offer := range unsure.Offers {
			if !strings.HasPrefix(offer.About, "history empty") && !offer.AllowDamage {
				s.check(offer.Request, refusals+1)
			}
		}
	case o.err != nil:
		s.t.Errorf("%s%+v: %v", s.told, r, o.err)
	case s.violation(o) != "":
		s.t.Errorf("%s%+v: %s\n%s\n%s", s.told, r, s.violation(o), o.about, o.notes)
	}
}

func TestSlips(t *testing.T) {
	suite.Long(t, "draws 50 stories")
	drawSlips(t, 0, 50)
}

func TestManySlips(t *testing.T) {
	suite.VeryLong(t, "takes several minutes")
	drawSlips(t, 50, 1000)
}

func drawSlips(t *testing.T, first, end uint64) {
	for seed := first; seed < end; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStory(t, seed, 1+2*int(seed%2))
				s.begin()
				s.draw(whileRunning, s.random.IntN(4))
				s.draw(endings, 1)
				s.checkNothingIsLost()
				s.draw(afterwards, s.random.IntN(3))
				pass(time.Hour)
				s.check(Request{}, 0)
			})
		})
	}
}

func (s *story) draw(from []slip, count int) {
	for range count {
		slip := from[s.random.IntN(len(from))]
		s.told += slip.name + "; "
		slip.do(s)
	}
}

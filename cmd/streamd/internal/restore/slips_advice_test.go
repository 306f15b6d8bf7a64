package restore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// In these slips an operator does what the messages advise, and then looks at the data.

var (
	addEntry  = machine.Logged{Kind: machine.XAdd, Flags: machine.AddAutoID, Args: [][]byte{{'f'}, {'v'}}}
	deleteKey = machine.Logged{Kind: machine.Del}
)

func (s *story) chance() bool { return s.random.IntN(2) == 0 }

func (s *story) failf(format string, args ...any) {
	s.t.Helper()
	s.t.Fatal(s.told + fmt.Sprintf(format, args...))
}

// healthy reports whether all nodes reach the target and have the state ok.
func (d *deployment) healthy() bool {
	return !slices.ContainsFunc(d.nodes, func(n *node) bool {
		return n.access.denied.Load() || n.uploader.Status().Err != nil
	})
}

// obey sends a node the command that its message names.
func (n *node) obey(message string) {
	switch {
	case strings.Contains(message, "XBACKUP TAKEOVER"):
		must(n.t, n.uploader.TakeOver(n.t.Context()))
	case strings.Contains(message, "XBACKUP REPAIR FORCE"):
		_, err := n.uploader.Repair(n.t.Context(), true)
		must(n.t, err)
	default:
		return
	}
	pass(3 * rigInterval)
}

// resume ends all outages, and follows the advice of each node. The backup must then work.
func (s *story) resume() {
	for _, n := range s.nodes {
		n.access.denied.Store(false)
	}
	pass(3 * rigInterval)
	for _, n := range s.nodes {
		n.obey(fmt.Sprint(n.uploader.Status().Err))
	}
	s.work()
	if !s.healthy() {
		s.failf("the backup still fails: %v", s.nodes[0].uploader.Status().Err)
	}
}

// repair sends XBACKUP REPAIR to any node, and follows the reply.
func (s *story) repair() {
	n := s.nodes[s.random.IntN(len(s.nodes))]
	reply, err := n.uploader.Repair(s.t.Context(), false)
	must(s.t, err)
	n.obey(reply)
	s.resume()
}

// choices returns the results of a request, or else of all commands that its refusal prints.
func (s *story) choices(r Request) map[Request]outcome {
	o := s.restore(r)
	unsure, ok := errors.AsType[*UnsureError](o.err)
	if !ok {
		return map[Request]outcome{r: o}
	}
	all := map[Request]outcome{}
	for _, offer := range unsure.Offers {
		all[offer.Request] = s.restore(offer.Request)
	}
	return all
}

// checkNothingIsLost wants each uploaded write from a plain restore, from one of its choices, or
// from a history that it names.
func (s *story) checkNothingIsLost() {
	lost := slices.Clone(s.safe)
	all := s.choices(Request{})
	var notes string
	for _, o := range all {
		notes += o.notes
	}
	for _, id := range s.histories() {
		if strings.Contains(notes, "history "+id) {
			maps.Copy(all, s.choices(Request{History: id}))
		}
	}
	for r, o := range all {
		if o.err != nil {
			s.failf("%+v: %v", r, o.err)
		}
		lost = slices.DeleteFunc(lost, func(w write) bool { return !o.lacks(w) })
	}
	if len(lost) > 0 {
		s.failf("restore succeeds, but %d of %d uploaded writes are in none of its %d results",
			len(lost), len(s.safe), len(all))
	}
}

// present returns the request that restores all writes of the running deployment.
func (s *story) present() Request {
	for r, o := range s.choices(Request{}) {
		if o.err == nil && !slices.ContainsFunc(slices.Concat(s.logs...), o.lacks) {
			return r
		}
	}
	s.failf("the state is ok, but no restore has the present data: %v", s.restore(Request{}).err)
	return Request{}
}

// reboot kills the deployment, and prepares one from an image.
func (s *story) reboot(from image) {
	s.kill()
	pass(time.Second)
	s.deployment = boot(s.t, s.site, from)
	s.authors = append(s.authors, s.deployment)
}

// startOldImage goes back to a snapshot of the disks. The new log may outgrow the lost one before
// the first upload.
func (s *story) startOldImage() {
	s.resume()
	old := s.clone()
	s.work()
	s.reboot(old)
	for range s.random.IntN(4) {
		s.write()
	}
	s.start()
	s.resume()
	s.deleteAndRestore()
}

// cutPower loses a write that was not synced, and so not uploaded. That must need no operator.
func (s *story) cutPower() {
	s.resume()
	choices := len(s.choices(Request{}))
	for _, n := range s.nodes {
		n.access.denied.Store(true)
	}
	synced := s.clone()
	s.write()
	s.reboot(synced)
	s.start()
	s.work()
	if !s.healthy() || len(s.choices(Request{})) != choices {
		s.failf("a power cut needs an operator")
	}
}

// recoverAll replaces a lost deployment by one with its newest state, which must add no history.
func (s *story) recoverAll() {
	s.resume()
	histories := len(s.histories())
	origin := backup.Origin{Lineage: "real", RestoredMS: s.momentsIn(s.restore(s.present()).about)[0]}
	s.kill()
	pass(time.Minute)
	s.deployment = deploy(s.t, s.site, fmt.Sprint("recovered", len(s.authors)), origin, s.clone().logs)
	s.authors = append(s.authors, s.deployment)
	s.start()
	s.resume()
	if len(s.histories()) != histories {
		s.failf("a complete recovery counts as going back")
	}
	s.liveOn()
}

// followFindings settles the findings, which must delete nothing.
func (s *story) followFindings() {
	s.resume()
	if s.findings() != "" {
		_, err := Settle(s.t.Context(), s.target)
		must(s.t, err)
		s.resume()
	}
	s.liveOn()
}

// forgetOthers restores and then forgets each history but that of the running deployment.
func (s *story) forgetOthers() {
	s.resume()
	for _, id := range s.histories() {
		if o := s.restore(Request{History: id}); !slices.ContainsFunc(slices.Concat(s.logs...), o.lacks) {
			continue
		}
		for _, o := range s.choices(Request{History: id}) {
			must(s.t, o.err)
			s.safe = slices.DeleteFunc(s.safe, func(w write) bool { return !o.lacks(w) })
		}
		_, err := Forget(s.t.Context(), s.target, id, false)
		must(s.t, err)
		s.points = nil
	}
	s.resume()
	s.liveOn()
}

// drill restores the present beside the running deployment. The copy later takes the target over.
func (s *story) drill() *deployment {
	s.resume()
	origin := backup.Origin{Lineage: "real", RestoredMS: s.nodes[0].uploader.Status().NewestMS}
	d := deploy(s.t, s.site, fmt.Sprint("drill", len(s.authors)), origin, s.clone().logs)
	s.authors = append(s.authors, d)
	s.work()
	d.start()
	d.nodes[0].obey(fmt.Sprint(d.nodes[0].uploader.Status().Err))
	if s.chance() {
		d.write()
		pass(rigInterval)
	}
	return d
}

func (s *story) drillAndReturn() {
	s.resume()
	before := s.findings()
	s.drill().stop()
	s.resume()
	if s.findings() != before {
		s.failf("the findings were %q before the drill, and are %q", before, s.findings())
	}
	if before == "" {
		s.liveOn()
	}
}

func (s *story) drillAndDie() {
	d := s.drill()
	s.kill()
	s.deployment = d
	s.age()
	s.kill()
}

// age lets all present snapshots expire.
func (s *story) age() {
	s.resume()
	for range 2 {
		pass(rigKeep + 3*rigInterval)
		s.work()
	}
}

// spoilBundle changes a byte in a bundle that all snapshots in the target need.
func (s *story) spoilBundle() {
	s.damaged = true
	move := machine.Logged{Kind: machine.StreamBundle, Flags: machine.BundleTail}
	move.N[machine.BundleMostBytes] = 1000
	old := s.names(`\.bundle$`)
	s.apply(s.newKeys(), true, addEntry, move)
	s.age()
	for _, name := range s.names(`\.bundle$`) {
		if !slices.Contains(old, name) {
			data := s.objects()[name]
			data[len(data)-20] ^= 1
			s.remove(name)
			must(s.t, s.target.Put(s.t.Context(), name, data))
		}
	}
	s.repair()
	s.present()
}

// deleteInGap loses the object with the last change of a stream that ends up deleted. The first
// command that restore --deleted prints must give the newest entries that the target has.
func (s *story) deleteInGap() {
	s.damaged = true
	s.resume()
	keys := s.newKeys()
	length := 0
	add := func(count int) {
		length += count
		s.apply(keys, false, slices.Repeat([]machine.Logged{addEntry}, count)...)
	}
	add(4)
	s.apply(keys, false, deleteKey)
	again := s.random.IntN(4) > 0
	if again {
		length = 0
		add(600)
	}
	pass(rigInterval)
	old := s.names(`changes$`)
	if again && s.chance() {
		add(1)
		s.backUp(0)
	}
	s.write()
	if again {
		s.apply(keys, false, deleteKey)
	}
	pass(rigInterval)
	s.remove(slices.DeleteFunc(s.names(`changes$`), func(name string) bool { return slices.Contains(old, name) })...)
	s.repair()

	r := Request{History: s.present().History, UntilMS: time.Now().UnixMilli()}
	choice := Choice{Patterns: keys[:1], Deleted: true}
	_, err := s.entries(r, choice)
	unsure, ok := errors.AsType[*UnsureError](err)
	if !ok {
		s.failf("--deleted overlooks the gap: %v", err)
	}
	var got []int
	for _, offer := range unsure.Offers {
		n, err := s.entries(offer.Request, *offer.Choice)
		must(s.t, err)
		got = append(got, n)
	}
	if len(got) == 0 || got[0] != length {
		s.failf("the printed commands give %v entries, but the newest data has %d", got, length)
	}
}

// entries returns the number of entries that a restore would send to a server.
func (s *story) entries(r Request, c Choice) (n int, err error) {
	from, err := Open(s.t.Context(), s.forReading(), r, Report{})
	must(s.t, err)
	b := s.newBuilder(from, Report{})
	b.choice = &c
	err = from.findKeys(b)
	for _, k := range b.keys {
		n += int(k.image().Stream.Len())
	}
	return n, err
}

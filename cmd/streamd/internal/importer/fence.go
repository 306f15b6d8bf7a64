package importer

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	// A master refuses all writes while it has fewer replicas than fenceSetting asks for, unless
	// lagSetting is 0. A replica ignores both until it is promoted.
	fenceSetting = "min-replicas-to-write"
	lagSetting   = "min-replicas-max-lag"
	fenceValue   = "2147483647"
	// fenceByHand is what an operator types to fence a server.
	fenceByHand = "CONFIG SET " + fenceSetting + " " + fenceValue + ", CONFIG REWRITE"
)

// fence makes one Redis refuse writes.
type fence struct {
	at     *Place
	info   map[string]string // the fields of INFO
	before string            // value of fenceSetting
	steps  []fenceStep
	taken  int // number of steps that may have taken effect
}

// fenceStep is a command, and the command that undoes it.
type fenceStep struct{ do, undo []string }

// newFence plans the fence of a single server, and changes nothing. The result is never nil.
func newFence(at *Place) (f *fence, err error) {
	f = &fence{at: at}
	if f.info, err = askInfo(at.Nodes[0], "default"); err != nil {
		return f, err
	}
	lag, err := askSetting(at.Nodes[0], lagSetting)
	if err == nil {
		f.before, err = askSetting(at.Nodes[0], fenceSetting)
	}
	if err != nil {
		return f, err
	}
	if lag == "0" {
		f.steps = append(f.steps, settingStep(lagSetting, "10", lag))
	}
	f.steps = append(f.steps, settingStep(fenceSetting, fenceValue, f.before))
	if scriptsPassFence(f.info) && hasUsers(f.info) {
		err = f.planScripts()
	}
	return f, err
}

func settingStep(name, value, before string) fenceStep {
	return fenceStep{[]string{"CONFIG", "SET", name, value}, []string{"CONFIG", "SET", name, before}}
}

func (f *fence) addr() string { return f.at.Nodes[0].Addr }

// raise makes the server refuse writes.
func (f *fence) raise() error {
	for _, step := range f.steps {
		_, err := f.at.ask(step.do...)
		if !refused(err) {
			f.taken++
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// undo reverses raise.
func (f *fence) undo() error {
	for ; f.taken > 0; f.taken-- {
		if _, err := f.at.askUntilAnswered(retryPause, f.steps[f.taken-1].undo...); err != nil {
			return fmt.Errorf("%s may refuse writes now (%w). To make it accept them again, run there: %s",
				f.addr(), err, f.undoByHand())
		}
	}
	return nil
}

// undoByHand returns the commands with which the server accepts writes again.
func (f *fence) undoByHand() string {
	var commands []string
	for _, step := range slices.Backward(f.steps[:f.taken]) {
		commands = append(commands, strings.Join(step.undo, " "))
	}
	return strings.Join(commands, ", ")
}

var errNoConfig = errors.New("it runs without a configuration file")

// save writes the current settings to the server's files, so that they outlast a restart.
func (f *fence) save() error {
	if f.info["config_file"] == "" {
		return errNoConfig
	}
	if scriptsPassFence(f.info) {
		if file, _ := askSetting(f.at.Nodes[0], "aclfile"); file != "" { // Redis 5 has no such setting
			if _, err := f.at.ask("ACL", "SAVE"); err != nil {
				return err
			}
		}
	}
	_, err := f.at.ask("CONFIG", "REWRITE")
	return err
}

// dropWaiting disconnects blocked readers and subscribers, which would wait for ever. Sentinels
// and replicas keep their connections.
func (f *fence) dropWaiting() error {
	v, err := f.at.ask("CLIENT", "LIST")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(v.Text)) {
		client := attributes(line, " ")
		if !strings.ContainsAny(client["flags"], "bP") || strings.ContainsAny(client["flags"], "MS") ||
			strings.HasPrefix(client["name"], "sentinel-") {
			continue
		}
		if _, err := f.at.ask("CLIENT", "KILL", "ID", client["id"]); err != nil {
			return err
		}
	}
	return nil
}

// LiftFence makes a server that Switch has fenced accept writes again, and its replicas too. It
// changes no server that has no fence. notes say what is left for the operator to do.
func LiftFence(old *Place) (notes []string, err error) {
	if len(old.Nodes) > 1 {
		return nil, nil // Switch fences no cluster
	}
	master, err := newFence(old)
	if master.before != fenceValue && (err == nil || refused(err)) {
		return nil, nil // a server that hides its settings has no fence either
	}
	if err != nil {
		return nil, err
	}
	replicas := findReplicas(master, nil)
	defer replicas.close()
	for _, f := range append([]*fence{master}, replicas.reached...) {
		if f.before != fenceValue {
			continue
		}
		if err := f.lift(); err != nil && f == master {
			return nil, err
		} else if err != nil {
			replicas.missed = append(replicas.missed, missedReplica{f.addr(), err})
		} else if err := f.save(); err != nil && !errors.Is(err, errNoConfig) {
			notes = append(notes, fmt.Sprintf("remove %s from the configuration of %s, if it is set there (%v)",
				fenceSetting, f.addr(), err))
		}
	}
	for _, m := range replicas.missed {
		notes = append(notes,
			fmt.Sprintf("replica %s may refuse writes once it is promoted (%v). Type there: CONFIG SET %s 0, CONFIG REWRITE",
				m.addr, m.cause, fenceSetting))
	}
	return notes, nil
}

// lift removes a fence that an earlier run has raised.
func (f *fence) lift() error {
	if scriptsPassFence(f.info) && hasUsers(f.info) {
		if err := f.allowScripts(); err != nil {
			return err
		}
	}
	_, err := f.at.ask("CONFIG", "SET", fenceSetting, "0")
	return err
}

// olderThan reports whether INFO names a version of Redis before the given one.
func olderThan(info map[string]string, version ...int) bool {
	var has []int
	for part := range strings.SplitSeq(info["redis_version"], ".") {
		n, err := strconv.Atoi(part)
		if err != nil {
			return false
		}
		has = append(has, n)
	}
	return slices.Compare(has, version) < 0
}

// hasUsers reports whether a server has ACL.
func hasUsers(info map[string]string) bool { return !olderThan(info, 6) }

// pausesWrites reports whether a server has CLIENT PAUSE … WRITE.
func pausesWrites(info map[string]string) bool { return !olderThan(info, 6, 2) }

package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// policyName is the name of the policy that a run sets for its streams.
const policyName = "streamd-bench"

// setPolicy sets a policy with options for the streams of the run.
func (a *admin) setPolicy(options string) error {
	_, err := a.do(append([]string{"XPOLICY", "SET", policyName, "MATCH", prefix + "*"}, strings.Fields(options)...)...)
	return err
}

const (
	delayedFrom = 24 * time.Hour // delay of the earliest waiting entry
	delayedFor  = 24 * time.Hour // time between the earliest and the latest waiting entry
)

// delay adds delayed entries to the first stream. They stay delayed throughout the measurement.
func (a *admin) delay(s Spec) error {
	n, r := s.Delayed, rand.New(rand.NewPCG(5, 6))
	s.MaxLen = 0
	m := newMaker(s.Shape)
	return a.addMany(n, func(dst []byte) []byte {
		s.Delay = delayedFrom + time.Duration(r.Int64N(int64(delayedFor)))
		return appendAdd(dst, s, key(0), "*", m.append(nil))
	})
}

// addExpiring adds entries to the first stream that expire long after the measurement.
func (a *admin) addExpiring(s Spec) error {
	m, r := newMaker(s.Shape), rand.New(rand.NewPCG(7, 8))
	s.MaxLen, s.Delay = 0, 0
	return a.addMany(s.Expiring, func(dst []byte) []byte {
		s.TTL = delayedFrom + time.Duration(r.Int64N(int64(delayedFor)))
		return appendAdd(dst, s, key(0), "*", m.append(nil))
	})
}

// addMany sends n requests whose replies are ids.
func (a *admin) addMany(n int64, request func(dst []byte) []byte) error {
	const atOnce = 1000
	var requests []byte
	for n > 0 {
		batch := min(n, atOnce)
		requests = requests[:0]
		for range batch {
			requests = request(requests)
		}
		if err := a.send(requests); err != nil {
			return err
		}
		for range batch {
			v, err := a.read()
			if err != nil {
				return err
			}
			if !bytes.Contains(v.Text, []byte("-")) {
				return fmt.Errorf("XADD: got %s, want an id", v)
			}
		}
		n -= batch
	}
	return nil
}

// verifyDelayed checks that a stream has as many delayed entries as were confirmed.
func (a *admin) verifyDelayed(key string, s Spec, added int64) error {
	v, err := a.do("XCFGGET", key)
	if err != nil {
		return err
	}
	want := s.Delayed
	if s.Delay > 0 {
		want += added
	}
	if n, ok := field(v, "delayed").Int(); !ok || n != want {
		return fmt.Errorf("%s: %d delayed XADDs were answered, but XCFGGET says %s", key, want, field(v, "delayed"))
	}
	return nil
}

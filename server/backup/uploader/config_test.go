package uploader

import (
	"errors"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/server/backup"
)

func (r *rig) setUser(line string) (moment int64) {
	r.u.Config = func() backup.Config { return backup.Config{Users: []string{line}} }
	r.catchUp()
	return r.nowMS.Load()
}

func (r *rig) wantUsers(moment int64, want ...string) {
	r.t.Helper()
	if c, err := r.history().Config(r.t.Context(), 1, moment); err != nil || !slices.Equal(c.Users, want) {
		r.t.Errorf("users %q, want %q: %v", c.Users, want, err)
	}
}

func (r *rig) configs() []string {
	return slices.DeleteFunc(r.objects(), func(name string) bool { return path.Ext(name) != ".config" })
}

func TestEachMomentHasItsUsers(t *testing.T) {
	withRig(t, func(r *rig) {
		ann, same, bob := r.setUser("ann ~\xff"), r.setUser("ann ~\xff"), r.setUser("bob")
		r.wantUsers(ann - 1)
		r.wantUsers(same, "ann ~\xff")
		r.wantUsers(bob, "bob")
		if len(r.configs()) != 2 {
			r.t.Fatalf("stored: %q", r.configs())
		}

		r.must(r.Store.Delete(r.t.Context(), r.configs()[1]))
		for range 2 { // the head tells of the loss, and then the next config
			h := r.history()
			r.must(h.CheckConfigs(r.t.Context()))
			if c, err := h.Config(r.t.Context(), 1, bob); !errors.As(err, new(*backup.ObjectError)) || len(h.Faults()) != 1 {
				r.t.Errorf("a lost config gives %q, %v; faults %v", c.Users, err, h.Faults())
			}
			<-time.After(rereadConfigEvery)
			r.wantUsers(r.setUser("bob"), "bob")
		}

		for range 3 {
			r.nowMS.Add(rigKeep.Milliseconds())
			r.write()
			r.catchUp()
			r.catchUp()
		}
		r.must(r.history().Expire(r.t.Context(), 1, r.u.Clock(), rigKeep))
		h := r.history()
		r.must(h.CheckConfigs(r.t.Context()))
		r.wantUsers(h.Spans()[0].FromMS, "bob")
		if len(r.configs()) != 1 || len(h.Faults()) > 0 {
			r.t.Errorf("after expiry: %q, faults %v", r.configs(), h.Faults())
		}

		r.u.Config = nil
		r.catchUp()
		r.wantUsers(r.nowMS.Load())
	})
}

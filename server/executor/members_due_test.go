package executor_test

import "testing"

// TestMembersThatExpireAtOnce: if very many members of a set have expired, a command on that set
// waits until they are removed. Other commands do not wait.
func TestMembersThatExpireAtOnce(t *testing.T) {
	r := newRig(t)
	r.talk(`
		a: DEBUG SET-ACTIVE-EXPIRE 0
		a: SADD s stays
		a: EVAL "for i = 1, 5500 do redis.call('SADDEX', 's', 'PX', 100, 'MEMBERS', 1, i) end" 1 s
		a< +OK :1 $-1
		tick 200
		a: SPOP s 10
		a<
		b: PING
		b< +PONG
	`)
	ticks := 0
	for ; r.client("a").parked; ticks++ {
		r.tick(0)
	}
	if ticks < 3 {
		t.Errorf("all were removed in %d ticks", ticks)
	}
	r.talk(`a< *1["stays"]`)
	r.checkReplay()
}

// TestMembersExpireUnderDraft: members that expire while the result of a STORE is built are not in
// it, and the others keep their deadlines.
func TestMembersExpireUnderDraft(t *testing.T) {
	r := newRig(t)
	largeSets(r, 6000)
	r.talk(`
		a: DEBUG SET-ACTIVE-EXPIRE 0
		a: EVAL "for i = 1, 2500 do redis.call('SPEXPIRE', 's1', 100, 'MEMBERS', 1, 'm' .. i) end" 1 s1
		a: SPEXPIREAT s2 4102444800000 MEMBERS 1 m4000
		a< +OK $-1 *1[:1]
		a: SUNIONSTORE to s1 s2
		a<
		tick 200
	`)
	r.finish("a")
	r.talk(`
		a: SPEXPIRETIME to MEMBERS 3 m1 m3000 m4000
		a< :6500 *3[:-2, :-1, :4102444800000]
	`)
	r.checkReplay()
}

// TestFollowMembers: only the source removes a member. A member that has expired and is added
// again comes without an SREM before it.
func TestFollowMembers(t *testing.T) {
	from := newSource(t, "SELECT 0", "SADDEX s PXAT 5 MEMBERS 6 hidden later kept again anew removed",
		"SPEXPIREAT s 4102444800000 MEMBERS 1 later", "SPERSIST s MEMBERS 1 kept", "SADD s again later",
		"SADDEX s MNX PXAT 4102444800001 MEMBERS 1 anew", "SREM s removed", "INCR n")
	r := newRig(t)
	r.say("a", from.replicaof())
	r.until("GET n", `"1"`)
	r.tick(200)
	r.talk(`
		b: SPEXPIRETIME s MEMBERS 6 hidden later kept again anew removed
		b: SCARD s
		b< *6[:-2, :4102444800000, :-1, :-1, :4102444800001, :-2] :4
	`)
}

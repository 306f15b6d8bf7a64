package server_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
)

// secrets returns the text around the word SECRET in the files below a folder.
func (d *diskServer) secrets(folder string) (found []string) {
	entries, _ := d.fs.ReadDir(folder)
	for _, e := range entries {
		path := folder + "/" + e.Name
		if e.Dir {
			found = append(found, d.secrets(path)...)
		} else {
			for _, rest := range bytes.Split(d.fs.ReadFile(path), []byte("SECRET"))[1:] {
				found = append(found, fmt.Sprintf("%s: %.8q", path, rest))
			}
		}
	}
	return found
}

// deletions add secrets, and delete them in many ways.
var deletions = []string{
	"MULTI", "XADD s 1 f SECRET-trim", "XADD s 2 f a", "XADD s 3 f SECRET-xdel", "XADD s 4 f b", "XADD s 5 f c", "XADD s 6 f d",
	"XADD s 7 f " + entryText[:300], "XADD gone 1 f SECRET-del",
	"XADD q 1 k SECRET-key f SECRET-ack", "XADD q 2 k b f " + entryText[:300], "EXEC", "SAVE",
	"XDEL s 3", "XTRIM s MINID 2", "COPY s copy DB 3", "DEL gone",
	"XGROUP CREATE q g 0 KEYFIELD k KEYORDER yes", "XREADGROUP GROUP g c STREAMS q >", "XACKDEL q g IDS 1 1-0",
	"SET text SECRET-set", "SET text new", "RPUSH list SECRET-list a SECRET-list", "LPOP list", "RPOP list",
	"HSET hash a SECRET-hash b c", "HDEL hash a", "SADD set SECRET-sadd a", "SREM set SECRET-sadd",
	"ZADD zset 1 SECRET-zset 2 a", "ZPOPMIN zset",
}

// deleteAmongMany adds and deletes a secret in a collection that is too large to be packed.
func (d *diskServer) deleteAmongMany(add, remove string) {
	commands := []string{fmt.Sprintf(add, "SECRET-"+add[:4])}
	for n := range 600 {
		commands = append(commands, fmt.Sprintf(add, entryText[n:n+20]))
	}
	d.together(append(commands, fmt.Sprintf(remove, "SECRET-"+add[:4]))...)
}

func TestPurge(t *testing.T) {
	for _, setting := range []string{tiny, "appendfsync always", "appendonly no"} {
		d := onDisk(t, crashfs.New(), "stream-compression no", setting)
		d.together(deletions...)
		d.do("XDEL s " + d.do("XADD s DELAY 1h * f SECRET-delay"))
		d.deleteAmongMany("HSET h %s v", "HDEL h %s")
		d.deleteAmongMany("SADD m %s", "SREM m %s")
		d.deleteAmongMany("ZADD z 1 %s", "ZREM z %s")
		d.deleteAmongMany("RPUSH l %s", "LREM l 1 %s")
		want := d.contents()
		if d.secrets("/data") == nil {
			t.Fatalf("%s: the test cannot see the secrets", setting)
		}
		d.do("XPURGE")
		if d.secrets("/data") != nil {
			t.Errorf("%s: %q", setting, d.secrets("/data"))
		}
		again := onDisk(t, d.fs.Fork())
		if again.contents() != want || again.do("DEBUG DIGEST") != d.do("DEBUG DIGEST") {
			t.Errorf("%s: the purge has changed the data", setting)
		}
		again.do("XADD s * f e", "XPURGE")
	}
}

func TestPurgeNamesWhatStays(t *testing.T) {
	d := onDisk(t, crashfs.New(), "stream-compression no", tiny)
	d.together(deletions...)
	backup := strings.Split(d.do("XBACKUP BEGIN"), `"`)[3]
	admin, done := &diskServer{Client: d.dial()}, make(chan error, 1)
	go func() { _, err := admin.try("XPURGE"); done <- err }()
	d.until("the purge gives up", func() bool { return len(done) > 0 })
	if err := <-done; err == nil || !strings.Contains(err.Error(), "incomplete") {
		t.Errorf("while a backup holds the files: %v", err)
	}
	d.do("XBACKUP END " + backup)
	d.fs.WriteFile("/data/1.log.dropped", nil)
	d.refuses("XPURGE", "a repair has kept /data/1.log.dropped")
	d.do("XDEL s 4")
	for _, path := range d.files() {
		d.fs.WriteFile(path, nil)
	}
	d.refuses("XPURGE", `a bundle of "s" cannot be read`)
}

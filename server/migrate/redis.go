package migrate

import (
	"fmt"
	"strings"
	"time"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/migrate/upload"
)

// errVersion is the reply if a Redis is too old for a payload.
const errVersion = refusalPrefix + "ERR DUMP payload version or checksum are wrong"

// askRelease returns the release of the other server. Its Major is 0 for a streamd.
func (t *target) askRelease() (rdb.Release, error) {
	if t.release.Major != 0 {
		return t.release, nil
	}
	reply, err := t.do("INFO", "server")
	info := map[string]string{}
	for line := range strings.Lines(string(reply.Text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
	}
	if info["streamd_version"] == "" {
		t.release = upload.ReleaseOf(info)
	}
	return t.release, err
}

// convert returns a payload in a form that a release reads, unless that would lose data.
func convert(r rdb.Release, key string, payload []byte) ([]byte, error) {
	converted, losses, err := r.Convert(payload)
	if len(losses) > 0 {
		const format = "%s: '%.256s' stays here, because the other server is too old for it: %s"
		return nil, resp.Error(fmt.Sprintf(format, errVersion, key, strings.Join(losses, "; "))).Safe()
	}
	return converted, err
}

// restoreOlder sends a key again that the other server has refused with errVersion.
func (t *target) restoreOlder(p payload, replace bool) error {
	r, err := t.askRelease()
	if broken(err) {
		return err
	}
	if r.Major < 5 {
		return errVersion
	}
	converted, err := convert(r, p.key, []byte(p.dump))
	if err != nil {
		return err
	}
	p.dump = string(converted)
	return t.run(p.restore(replace))
}

// buildStream is build for a stream and a Redis or Valkey. taken is false if nothing was sent,
// because the server is none of these, or denies a command. err then has its reply.
func (t *target) buildStream(name string, v largeValue, timeout time.Duration) (taken bool, err error) {
	r, err := t.askRelease()
	if r.Major < 5 {
		return false, err
	}
	s := upload.Stream{Do: t.do, Write: t.run, Name: name, TTL: partLife + 2*timeout, Release: r}
	forRenaming := [][]string{{"EVAL", "", "0"}, {"PERSIST", name}, {"RENAME", name, name}}
	for _, words := range append(s.Probes(), forRenaming...) {
		if reply, err := t.do(words...); broken(err) || upload.Denied(reply.Err()) {
			return false, err
		}
	}
	s.Rest = rdb.AppendStream(nil, v.stream.rest, v.stream.groups, v.stream.usual)
	if len(s.Rest) > machine.MaxStringBytes {
		const format = "ERR the pending entries of '%.256s' take more than 512 MiB: acknowledge some first"
		return true, resp.Error(fmt.Sprintf(format, v.key)).Safe()
	}
	if _, err := convert(r, v.key, s.Rest); err != nil {
		return true, err
	}
	for part := range v.stream.entries.Parts(machine.PartBytes) {
		if err := s.Add(part); err != nil {
			return true, t.discardAfter(err, name)
		}
	}
	return true, t.discardAfter(s.End(), name)
}

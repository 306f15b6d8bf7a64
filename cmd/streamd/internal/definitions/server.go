package definitions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// Server is the server or cluster whose definitions are read or changed.
type Server struct {
	// OtherDatabases have keys too. A file has the streams of one database, but policies reach all.
	OtherDatabases []int

	client    *connect.Client
	db        int
	cluster   bool
	slotRules bool
	nowMS     int64
	usual     options // the defaults of IDMP
}

// Meet finds out what kind of server the client talks to.
func Meet(client *connect.Client) (*Server, error) {
	v, err := client.Do("INFO", "server", "keyspace", "cluster")
	if err != nil {
		return nil, fmt.Errorf("INFO: %w", err)
	}
	s := &Server{
		client: client,
		db:     client.DB(),
		nowMS:  time.Now().UnixMilli(),
		usual:  options{idmpDuration: "100", idmpMaxSize: "100"},
	}
	info := connect.ParseInfo(v)
	s.OtherDatabases = slices.DeleteFunc(info.Databases(), func(db int) bool { return db == s.db })
	if info["streamd_version"] == "" {
		return nil, fmt.Errorf("%s is not a streamd server, so it has no policies or options", client.Addr())
	}
	if micros, err := strconv.ParseInt(info["server_time_usec"], 10, 64); err == nil {
		s.nowMS = micros / 1000
	}
	s.cluster = info["cluster_enabled"] == "1"
	if s.cluster || info.StandaloneShards() > 0 {
		// Without the right to ask, the later commands will tell.
		var status struct {
			SlotRules bool `json:"slot_rules"`
		}
		v, _ := client.Do("CLUSTER", "STATUS")
		slots, _ := client.Do("CLUSTER", "SLOTS")
		several := len(slots.Elems) > 1 || info.StandaloneShards() > 1
		s.slotRules = several || json.Unmarshal(v.Text, &status) == nil && status.SlotRules
	}
	settings, _ := client.Do("CONFIG", "GET", "stream-idmp-*") // the user may lack the right
	for name, value := range connect.Members(settings) {
		s.usual[strings.TrimPrefix(name, "stream-")] = string(value.Text)
	}
	return s, nil
}

// HidesPolicies reports whether XPOLICY LIST may leave some out, because the user may not read
// every key.
func (s *Server) HidesPolicies() (bool, error) {
	_, err := s.client.Do("XPOLICY", "EXPLAIN", "(any key)")
	if connect.Code(err) == "NOPERM" {
		return true, nil
	}
	return false, err
}

// reply has the values of a reply by their names.
type reply map[string]resp.Value

func (r reply) text(name string) string { return string(r[name].Text) }

func (r reply) number(name string) int64 {
	n, _ := r[name].Int()
	return n
}

// item returns the text of an element of v, "" if there is none.
func item(v resp.Value, at int) string {
	if at < 0 || at >= len(v.Elems) {
		return ""
	}
	return string(v.Elems[at].Text)
}

func (s *Server) eachLeader(visit func(*connect.Conn) error) error {
	if s.cluster { // without this permission, the client would take one node for all
		if _, err := s.client.Do("CLUSTER", "SLOTS"); err != nil {
			return err
		}
	}
	return s.client.EachLeader(visit)
}

// streamKeys lists the streams of a database for which wanted is true. A key may come twice.
func (s *Server) streamKeys(db int, wanted func(key string) bool) (keys []string, err error) {
	s.client.Select(db)
	err = s.eachLeader(func(c *connect.Conn) error {
		return c.Scan(db, []string{"TYPE", "stream", "COUNT", "2000"}, func(some [][]byte) error {
			for _, key := range some {
				if wanted(string(key)) {
					keys = append(keys, string(key))
				}
			}
			return nil
		})
	})
	return keys, err
}

// transaction runs commands at once. It reports false if a watched key has changed. A group that
// exists already is no error.
func (s *Server) transaction(commands ...[]string) (done bool, err error) {
	if _, err := s.client.Once("MULTI"); err != nil {
		return false, err
	}
	replies, err := s.client.OnceAll(append(commands, []string{"EXEC"})...)
	if err != nil {
		return false, err
	}
	exec := replies[len(replies)-1]
	for _, v := range append(replies, exec.Elems...) {
		if v.Err() != nil && connect.Code(v.Err()) != "BUSYGROUP" {
			return false, v.Err()
		}
	}
	return !exec.IsNull(), nil
}

package definitions

import (
	"encoding/json"
	"errors"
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
	s := &Server{client: client, db: client.DB(), nowMS: time.Now().UnixMilli(),
		usual: options{idmpDuration: "100", idmpMaxSize: "100"}}
	info := map[string]string{}
	for line := range strings.Lines(string(v.Text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil && db != s.db {
			s.OtherDatabases = append(s.OtherDatabases, db)
		}
	}
	if info["streamd_version"] == "" {
		return nil, fmt.Errorf("%s is no streamd, so it has no policies and options", client.Addr())
	}
	if micros, err := strconv.ParseInt(info["server_time_usec"], 10, 64); err == nil {
		s.nowMS = micros / 1000
	}
	if s.cluster = info["cluster_enabled"] == "1"; s.cluster {
		// Without the right to ask, the later commands will tell.
		var status struct {
			SlotRules bool `json:"slot_rules"`
		}
		v, _ := client.Do("CLUSTER", "STATUS")
		slots, _ := client.Do("CLUSTER", "SLOTS")
		s.slotRules = len(slots.Elems) > 1 || json.Unmarshal(v.Text, &status) == nil && status.SlotRules
	}
	settings, _ := client.Do("CONFIG", "GET", "stream-idmp-*") // the user may lack the right
	for name, value := range pairs(settings) {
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

func pairs(v resp.Value) reply {
	all := reply{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		all[strings.ToLower(string(v.Elems[i].Text))] = v.Elems[i+1]
	}
	return all
}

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

// mostWalks is how often onLeaders tries.
const mostWalks = 30

// onLeaders calls visit at each leader. It begins again if a shard changes its leader meanwhile,
// because that shard may have been missed.
func (s *Server) onLeaders(visit func() error) error {
	for range mostWalks {
		before, err := s.layout()
		if err != nil {
			return err
		}
		leaders, err := s.client.Leaders()
		if err != nil {
			return err
		}
		for i := 0; i < len(leaders) && err == nil; i++ {
			s.client.TurnTo(leaders[i])
			err = visit()
		}
		if connect.Passes(err) {
			time.Sleep(time.Second) // for an election
			continue
		} else if err != nil {
			return err
		}
		if after, err := s.layout(); err != nil || after == before {
			return err
		}
	}
	return errors.New("the streams cannot be listed, because leaders keep changing or connections ending")
}

// layout returns a text that changes when a slot gets another leader.
func (s *Server) layout() (string, error) {
	if !s.cluster {
		return "", nil
	}
	v, err := s.client.Do("CLUSTER", "SLOTS")
	var ranges []string
	for _, r := range v.Elems {
		if len(r.Elems) > 2 {
			ranges = append(ranges, item(r, 0)+"-"+item(r, 1)+" "+item(r.Elems[2], 2))
		}
	}
	slices.Sort(ranges)
	return strings.Join(ranges, ","), err
}

// streamKeys lists the streams of a database for which wanted is true. A key may come twice.
func (s *Server) streamKeys(db int, wanted func(key string) bool) (keys []string, err error) {
	s.client.Select(db)
	err = s.onLeaders(func() error {
		for cursor := "0"; ; {
			v, err := s.client.Once("SCAN", cursor, "TYPE", "stream", "COUNT", "2000")
			if err != nil {
				return fmt.Errorf("SCAN: %w", err)
			} else if len(v.Elems) != 2 {
				return resp.ErrReply
			}
			for _, key := range v.Elems[1].Elems {
				if wanted(string(key.Text)) {
					keys = append(keys, string(key.Text))
				}
			}
			if cursor = item(v, 0); cursor == "0" {
				return nil
			}
		}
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

package workers

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// The warnings of a worker about KEEP.
const (
	leftKeep  = "did not shorten KEEP"
	shortened = "shortened the retention"
)

// keepCase is a stream with a finished entry that is two days old, before a worker asks for a day.
type keepCase struct {
	policy, own   string // options
	shared        bool   // the stream has another group
	want, warning string
}

// keepCases has the cases by the permission that the worker lacks.
var keepCases = map[string][]keepCase{
	"xpolicy": {
		{"KEEP 30d", "", true, "30d", leftKeep},
		{"KEEP forever", "", true, "forever", leftKeep},
		{"KEEP 1h", "KEEP 30d", true, "30d", leftKeep},
		{"KEEP 1h MAXAGE 30d", "", true, "1d", ""},
		{"KEEP 1d MAXAGE 30d", "", true, "1d", ""},
		{"", "", true, "1d", ""},
		{"KEEP 30d", "", false, "1d", shortened},
		{"", "KEEP forever", false, "1d", shortened},
		{"MAXAGE 30d", "", true, "1d", shortened},
		{"MAXAGE 1h", "", false, "1d", ""},
	},
	"eval": {
		{"KEEP 30d", "", true, "30d", leftKeep},
		{"KEEP 30d", "", false, "1d", shortened},
	},
	"xinfo": {
		{"KEEP 30d", "", true, "30d", leftKeep},
		{"KEEP 1h", "", true, "1d", ""},
	},
	"xcfgget": {
		{"KEEP 30d", "", true, "30d", leftKeep},
		{"", "", false, "1d", ""},
	},
}

// sharedKeep is a scene of TestWorkerScenes. One worker serves all streams of a user.
func (s *workerScene) sharedKeep() {
	s.open("a")
	for denied, cases := range keepCases {
		s.user = s.kind + "-" + denied
		s.c.Want("+OK", "ACL", "SETUSER", s.user, "on", ">"+s.password, "~*", "+@all", "-"+denied)
		s.lower = nil
		for i, c := range cases {
			s.lower = append(s.lower, fmt.Sprintf("%s %d %s", s.user, i, []string{"ü", `it's "\`}[i%2]))
			s.prepareKeep(s.lower[i], fmt.Sprintf("%s?%d?*", s.user, i), c)
		}
		s.add("a")
		s.finish(s.start("KEEP=86400"), "")
		for i, c := range cases {
			s.checkKeep(s.lower[i], fmt.Sprintf("%s %d ", s.user, i), c)
		}
	}
}

func (s *workerScene) prepareKeep(key, pattern string, c keepCase) {
	s.do("XADD", key, fmt.Sprint(time.Now().Add(-48*time.Hour).UnixMilli()), "name", "a")
	groups := []string{"g"}
	if c.shared {
		groups = append(groups, "other")
	}
	for _, group := range groups {
		s.do("XGROUP", "CREATE", key, group, "0", "RETRY", "yes")
		s.do("XREADGROUP", "GROUP", group, "c", "NOACK", "STREAMS", key, ">")
	}
	if c.own != "" {
		s.c.Want("+OK", append([]string{"XCFGSET", key}, strings.Fields(c.own)...)...)
	}
	if c.policy != "" {
		s.c.Want("+OK", append([]string{"XPOLICY", "SET", pattern, "MATCH", pattern}, strings.Fields(c.policy)...)...)
	}
}

// checkKeep also sends the command that a warning advises, as it is written.
func (s *workerScene) checkKeep(key, prefix string, c keepCase) {
	inForce := func() string { return string(kit.InfoValue(s.do("XCFGGET", key), "KEEP").Text) }
	kit.Equal(s.t, "KEEP of "+key, inForce(), c.want)
	var warnings, fix string
	lines := regexp.MustCompile(`(?m)(` + leftKeep + `|` + shortened + `)"? stream="` + prefix + `.*?(?: fix=(".*"))?$`)
	for _, m := range lines.FindAllStringSubmatch(s.out.String(), -1) {
		warnings += m[1]
		fix = m[2]
	}
	kit.Equal(s.t, "warnings of "+key, warnings, c.warning)
	if warnings == leftKeep {
		s.c.Want(":1", "XLEN", key)
		conn := s.leader().Dial()
		defer func() { _ = conn.Close() }()
		kit.Must[int](s.t)(fmt.Fprintf(conn, "%s\r\n", kit.Must[string](s.t)(strconv.Unquote(fix))))
		kit.Until(s.t, "the effect of "+fix, func() bool { return inForce() == "1d" })
	}
}

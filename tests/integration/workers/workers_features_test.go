package workers

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// These scenes of TestWorkerScenes use the options of the workers.

// priorities shares one slot and a few connections among 30 queues.
func (s *workerScene) priorities() {
	link := s.behindLink(0)
	for i := range 29 {
		s.lower = append(s.lower, fmt.Sprint(s.stream, ":", i))
	}
	s.do("XADD", s.lower[28], "*", "name", "d", "data", sceneBytes)
	s.do("XADD", s.lower[3], "*", "name", "b", "data", sceneBytes)
	s.add("a")
	s.open("a", "c", "d")
	w := s.start("SLOTS=1")
	s.await("start b")
	s.add("c")
	s.open("b")
	s.await("start d")
	if n := link.open.Load(); n > 4 {
		s.t.Errorf("the worker has %d connections", n)
	}
	s.finish(w, "")
	order := strings.Join(sceneStart.FindAllString(s.out.String(), -1), "")
	kit.Equal(s.t, "order", order, "start a 1\nstart b 1\nstart c 1\nstart d 1\n")
}

// options lets a worker warn of a stream and a group, and the next one mend both.
func (s *workerScene) options() {
	s.allowAll()
	s.do("XPOLICY", "DEL", s.stream)
	s.do("XGROUP", "CREATE", s.stream, "g", "0", "MKSTREAM", "VISIBILITY", "1h", "MAXDELIVER", "10")
	s.open("a", "b")
	s.add("a")
	s.finish(s.start(), "a 1")
	s.await("KEEP 1d", "g RETRY yes", s.addrs)
	s.c.Want(":1", "XLEN", s.stream)

	s.do("XGROUP", "CFGSET", s.stream, "g", "VISIBILITY", "default")
	s.add("b")
	s.finish(s.start("KEEP=0", "ATTEMPTS=4", "BACKOFF=2,60"), "a 1, b 1")
	s.c.Want(":0", "XLEN", s.stream)
	group := s.do("XGROUP", "CFGGET", s.stream, "g")
	kit.Equal(s.t, "MAXDELIVER", string(kit.InfoValue(group, "MAXDELIVER").Text), "4")
	kit.Equal(s.t, "BACKOFF", string(kit.InfoValue(group, "BACKOFF").Text), "2s,1m")
	for _, line := range []string{"finished messages are never deleted", "attempts end within seconds", "switched RETRY on"} {
		kit.Equal(s.t, line, strings.Count(s.out.String(), line), 1)
	}
}

// payloadsCrossLanguages lets each library read the JSON of all, which must have the same bytes.
func payloadsCrossLanguages(t *testing.T, p *kit.Process) {
	s := newWorkerScene(t, "go", func() *kit.Process { return p }, p.Addr)
	s.allowAll()
	client := redis.NewClient(&redis.Options{Addr: p.Addr})
	defer func() { _ = client.Close() }()
	kit.Must[string](t)(queue.New(client, s.stream).AddJSON(t.Context(), struct {
		Text  string   `json:"text"`
		Cents int      `json:"cents"`
		Tags  []string `json:"tags"`
	}{`<ü😀"`, 1990, []string{"from", "go"}}))
	s.exits(s.launch(nil, kit.DebianPython, "../python/scenes.py", "produce"), 0)
	s.exits(s.launch(nil, "node", "../node/scenes.js", "produce"), 0)
	for _, s.kind = range libraryKinds {
		s.do("XGROUP", "DESTROY", s.stream, "g")
		s.finish(s.start(), "")
	}
	entries := s.do("XRANGE", s.stream, "-", "+").Elems
	for i, from := range []string{"go", "python", "node"} {
		data := string(kit.InfoValue(entries[i].Elems[1], "data").Text)
		kit.Equal(t, "data", data, `{"text":"<ü😀\"","cents":1990,"tags":["from","`+from+`"]}`)
		kit.Equal(t, "readers of "+from, strings.Count(s.out.String(), `payload <ü😀" 1990 from+`+from), len(libraryKinds))
	}
}

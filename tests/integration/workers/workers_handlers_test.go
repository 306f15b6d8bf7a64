package workers

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// All handlers of TestWorkerScenes do the same. They print the name and attempt of a message, check
// its bytes, and work until a file with its name exists: the gate. Some names fail instead.

const sceneBytes = "\xff\x00\xfe"

// sceneScript is the handler for `streamd work`. It waits in a grandchild of the worker.
const sceneScript = `
read -r line
name=${line#*\"name\":\"}; name=${name%%\"*}; attempt=${line##*\"attempt\":}
trap 'echo "cancelled $name"; exit 65' TERM
echo "start $name ${attempt%%[!0-9]*}"
case $line in *'"data":{"base64":"/wD+"}'*) ;; *) name=hopeless ;; esac
case $name in
	poison) printf 'poisoned \377\n' >&2; exit 1 ;;
	hopeless) echo hopeless >&2; exit 65 ;;
	later) exit 75 ;;
esac
until [ -e "$SCENE_GATES/$name" ]; do sleep 0.1; done &
wait`

// init turns the test program into the worker in Go.
func init() {
	if len(os.Args) != 2 || os.Args[1] != "scene-worker" {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	o := &redis.UniversalOptions{
		Addrs:       strings.Split(os.Getenv("EXAMPLE_ADDR"), ","),
		Username:    os.Getenv("EXAMPLE_USER"),
		Password:    os.Getenv("EXAMPLE_PASSWORD"),
		ReadTimeout: time.Minute,
	}
	if os.Getenv("SCENE_SENTINEL") == "yes" {
		o.MasterName = "mymaster"
	}
	err := queue.New(redis.NewUniversalClient(o), sceneStreams()[0]).Work(ctx, "g", sceneHandler, sceneOptions()...)
	stop()
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(0)
}

func sceneStreams() []string { return strings.Split(os.Getenv("SCENE_STREAM"), ",") }

// sceneOptions reads the variables of a scene. Durations are in seconds.
func sceneOptions() []queue.WorkOption {
	options := []queue.WorkOption{queue.Concurrency(2), queue.LowerPriority(sceneStreams()[1:]...)}
	for name, option := range map[string]func(int) queue.WorkOption{
		"SLOTS": queue.Concurrency, "ATTEMPTS": queue.Attempts, "MAX_STUCK": queue.MaxStuck,
	} {
		if n, err := strconv.Atoi(os.Getenv("SCENE_" + name)); err == nil {
			options = append(options, option(n))
		}
	}
	for name, option := range map[string]func(time.Duration) queue.WorkOption{
		"STOP": queue.StopTimeout, "TIMEOUT": queue.Timeout, "KEEP": queue.Keep, "RESULT_TIMEOUT": queue.ResultTimeout,
	} {
		if d, err := time.ParseDuration(os.Getenv("SCENE_"+name) + "s"); err == nil {
			options = append(options, option(d))
		}
	}
	var waits []time.Duration
	for seconds := range strings.SplitSeq(os.Getenv("SCENE_BACKOFF"), ",") {
		if d, err := time.ParseDuration(seconds + "s"); err == nil {
			waits = append(waits, d)
		}
	}
	if waits != nil {
		options = append(options, queue.Backoff(waits...))
	}
	if os.Getenv("SCENE_LEASE") == "yes" {
		options = append(options, queue.CancelWhenCutOff())
	}
	return options
}

func printPayload(_ context.Context, _ *queue.Message, p struct {
	Text  string
	Cents int
	Tags  []string
},
) error {
	fmt.Println("payload", p.Text, p.Cents, strings.Join(p.Tags, "+"))
	return nil
}

func sceneHandler(ctx context.Context, m *queue.Message) error {
	name := m.Fields["name"]
	if name != "" {
		fmt.Println("start", name, m.Attempt)
	}
	switch {
	case name == "" || name == "payload":
		return queue.Typed(printPayload)(ctx, m)
	case strings.HasPrefix(name, "hang"):
		ctx = context.WithoutCancel(ctx)
	case strings.HasPrefix(name, "result"):
		m.SetResult(sceneStreams()[0]+":results", queue.Fields{"name": name})
		return nil
	case name == "poison":
		panic("poisoned " + m.Fields["data"])
	case name == "hopeless" || m.Fields["data"] != sceneBytes:
		return queue.Permanent(errors.New("hopeless"))
	case name == "later":
		return queue.Later(time.Hour)
	}
	for {
		if _, err := os.Stat(filepath.Join(os.Getenv("SCENE_GATES"), name)); err == nil {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			fmt.Println("cancelled", name)
			return queue.Permanent(ctx.Err())
		}
	}
}

package integration

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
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
name=${line#*\"name\":\"}; name=${name%%\"*}; attempt=${line##*:}
trap 'echo "cancelled $name"; exit 65' TERM
echo "start $name ${attempt%?}"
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
	client := redis.NewUniversalClient(&redis.UniversalOptions{Addrs: strings.Split(os.Getenv("EXAMPLE_ADDR"), ","),
		Username: os.Getenv("EXAMPLE_USER"), Password: os.Getenv("EXAMPLE_PASSWORD")})
	stopTimeout, _ := time.ParseDuration(os.Getenv("SCENE_STOP") + "s")
	err := queue.New(client, os.Getenv("SCENE_STREAM")).Work(ctx, "g", sceneHandler, queue.Concurrency(2), queue.StopTimeout(stopTimeout))
	if stop(); err != nil {
		log.Fatal(err)
	}
	os.Exit(0)
}

func sceneHandler(ctx context.Context, m *queue.Message) error {
	name := m.Fields["name"]
	fmt.Println("start", name, m.Attempt)
	switch {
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

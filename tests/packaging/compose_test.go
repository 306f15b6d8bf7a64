//go:build linux

package packaging

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
	"github.com/streamd/streamd/tests/suite"
)

const password = "a long one"

// TestComposeConfig asks Compose how it understands our file.
func TestComposeConfig(t *testing.T) {
	needsParser(t, "docker-compose")
	for profile, volumes := range map[string]map[string]string{
		"single":  {"streamd": "data"},
		"cluster": {"a": "a", "b": "b", "c": "c"},
	} {
		cmd := exec.Command("docker-compose", "--profile", profile, "config", "--format", "json")
		cmd.Dir = "../../packaging"
		cmd.Env = append(os.Environ(), "STREAMD_REQUIREPASS=secret")
		out, err := cmd.CombinedOutput()
		type mount struct{ Type, Source, Target string }
		var file struct {
			Services map[string]struct{ Volumes []mount }
		}
		if err == nil {
			err = json.Unmarshal(out, &file)
		}
		if err != nil || len(file.Services) != len(volumes) {
			t.Fatalf("%s: %v\n%s", profile, err, out)
		}
		for name, service := range file.Services {
			if len(service.Volumes) != 1 || service.Volumes[0] != (mount{"volume", volumes[name], "/data"}) {
				t.Errorf("%s mounts %+v", name, service.Volumes)
			}
		}
	}
}

// needsParser is needs for a test that only lets a program read our files.
func needsParser(t *testing.T, program string) {
	t.Helper()
	suite.Long(t, "it needs "+program)
	if _, err := exec.LookPath(program); err != nil {
		suite.Missing(t, program+" is not installed")
	}
}

// dockerProfile lets podman stand in for Docker's engine.
const dockerProfile = `
export DOCKER_HOST=unix:///run/podman/podman.sock BUILDAH_FORMAT=docker BUILDAH_ISOLATION=chroot
export COMPOSE_PROGRESS=quiet STREAMD_REQUIREPASS=secret REDISCLI_AUTH=secret
docker() {
	if [ $1 = compose ]; then docker-compose "${@:2}"; else podman --log-level=error "$@"; fi
}
cluster() { docker compose --project-directory packaging --profile cluster "$@"; }
cd /srv/clone
`

var composeNodes = box.Target{
	Addresses: []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"},
	Password:  "secret",
}

// startCompose boots a box whose scripts begin in a folder with packaging/compose.yaml.
func startCompose(t *testing.T) *box.Box {
	t.Helper()
	b := startBox(t, "docker-compose")
	// A box cannot raise the limits of the machine.
	b.Run(t, `mkdir -p /srv/clone/packaging; systemctl start podman.socket
		sed 's/nofile: .*/nofile: 4096\n    nproc: 4096/' /src/packaging/compose.yaml >/srv/clone/packaging/compose.yaml`)
	b.WriteFile(t, box.Profile, dockerProfile)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(b.Try(t, "docker ps -a; docker logs --names --tail 15 $(docker ps -aq)"))
		}
	})
	return b
}

// overrideNodes adds YAML to each node of the command `cluster`, and to the end of the file.
func overrideNodes(t *testing.T, b *box.Box, node, end string) {
	t.Helper()
	text := "services:\n  a: " + node + "\n  b: " + node + "\n  c: " + node + "\n" + end
	b.WriteFile(t, "packaging/compose.override.yaml", text)
}

func TestComposeSingle(t *testing.T) {
	t.Parallel()
	b := startCompose(t)
	b.PrepareBuild(t, "/srv/clone", todaysFile(t, "Dockerfile"), built(t, todaysProgram))
	start, ping, _ := strings.Cut(firstBlock(t, "install.md", "Containers"), "redis-cli")
	b.Run(t, start)
	b.Until(t, "redis-cli"+ping+" | grep PONG")
	b.Run(t, "docker healthcheck run $(docker ps -q); docker rm -af")

	const single = "docker compose -f packaging/compose.yaml --profile single "
	b.Run(t, single+"up -d --wait")
	w := b.StartWriter(t, box.Target{Addresses: localServer.Addresses, Password: "secret"})
	b.Run(t, single+"down; "+single+"up -d --wait")
	prints(t, b, "curl -s 127.0.0.1:9121/readyz", "ready")
	prints(t, b, "curl -s -o /dev/null -w '%{http_code}' 127.0.0.1:9121/metrics", "401")
	w.Check(t)
}

func TestComposeCluster(t *testing.T) {
	t.Parallel()
	b := startCompose(t)
	buildTodaysImage(t, b)
	b.Run(t, firstBlock(t, "install.md", "Compose"))
	w := b.StartWriter(t, composeNodes)
	prints(t, b, "for port in {7101..7103}; do redis-cli -p $port role | sed -n 1p; done | uniq", "master")
	b.Run(t, "cluster kill a")
	w.Await(t)
	b.Until(t, "docker run --rm --network streamd_default streamd ping --addr redis://:secret@cluster:6380")
	b.Run(t, "cluster up -d --wait; cluster down; cluster up -d --wait")
	prints(t, b, "redis-cli -p 7002 xlen orders", "1")
	w.Check(t)
}

// TestComposeUpgrade upgrades the nodes one by one, from the first release and from the last.
func TestComposeUpgrade(t *testing.T) {
	t.Parallel()
	b := startCompose(t)
	const firstImage = "docker.io/library/streamd:first"
	b.BuildImage(t, firstImage, releasedFile(t, firstRelease, "Dockerfile"), built(t, releaseProgram))
	buildReleaseImage(t, b, lastRelease)
	buildTodaysImage(t, b)
	for _, old := range []string{firstImage, lastReleaseImage} {
		b.Run(t, "cluster down --volumes; STREAMD_IMAGE=$1 cluster up -d --wait", old)
		w := b.StartWriter(t, composeNodes)
		b.Until(t, `redis-cli -p 7001 --json cluster slots | jq -e '.[0][2:] | length == 3'`)
		for _, node := range []string{"a", "b", "c"} {
			b.Run(t, "cluster up -d --wait $1", node)
			w.Await(t)
		}
		prints(t, b, "docker ps --format '{{.Image}}' | uniq", todaysImage)
		w.Check(t)
	}
}

func TestComposeOnlyIPv6(t *testing.T) {
	t.Parallel()
	b := startCompose(t)
	buildTodaysImage(t, b)
	overrideNodes(t, b, "{ports: !reset []}", "networks: {default: {external: true, name: six}}")
	b.Run(t, "docker network create --subnet fd77::/64 six; cluster up -d --wait")
	const inspect = "docker inspect $(docker ps -q) | jq -r '.[].NetworkSettings.Networks[] | "
	prints(t, b, inspect+".IPAddress'", "")
	addresses := strings.Fields(b.Run(t, inspect+`"[\(.GlobalIPv6Address)]:6379"'`))
	w := b.StartWriter(t, box.Target{Addresses: addresses, Password: "secret"})
	b.Until(t, "docker exec streamd-b-1 /streamd status --check")
	b.Run(t, "cluster kill a")
	w.Await(t)
	b.Run(t, "cluster up -d --wait a")
	w.Check(t)
}

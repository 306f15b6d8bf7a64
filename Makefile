.PHONY: run build dist clients test suites list-suites check fuzz torture bench bench-release bench-workers bench-fleet bench-suite bench-cluster scale microbench profile pictures docs

# The servers to compare with: make bench REDIS=path/redis-server,path/valkey-server NATS=path/nats-server
# Without them, the installed ones. ONLY is a pattern for the names of the rows to renew.
NATS ?= $$(command -v nats-server)
REDIS ?= $$(command -v redis-server valkey-server | paste -sd, -)

run: ## serve 127.0.0.1:6379 with data in ./data
	go run ./cmd/streamd

build: ## bin/streamd
	go build -trimpath -buildvcs=auto -pgo=packaging/streamd.pgo -o bin/streamd ./cmd/streamd

dist: ## bin/dist: programs, packages and checksums for amd64 and arm64
	packaging/dist

clients: ## bin/clients: the wheel for Python and the tarball for Node; needs pip and npm
	packaging/clients

test: ## the full run, with the race detector on what has goroutines
	tests/recap tests/full

# SOURCES is a folder with checkouts of redis, redis-py and ioredis.
# SUITES names the parts or groups to run, all without it.
# TIER=quick limits the suite last-release to the quick tests of that release.
SOURCES ?= .
suites: build ## all that is too long for CI, and the tests that other projects have for a Redis (port 6379)
	tests/others/run bin/streamd "$(SOURCES)" $(SUITES)

list-suites: ## the parts of the suites, and their groups
	@tests/others/run --list

# BASE is the branch or commit that the change began at: make check BASE=HEAD~3
check: ## what a change must pass before it is sent
	tests/lint
	go test ./...
	tests/recap tests/check

# FUZZTIME for each target. PACKAGES chooses some: PACKAGES=tests/combinations
FUZZTIME ?= 1m
fuzz: ## look for combinations of features that lose a message, and for inputs that break a parser or a decoder
	packaging/fuzz $(FUZZTIME) $(PACKAGES)

# HOURS of torture; SEED and SCENE to repeat a run.
HOURS ?= 2
torture: ## break clusters of real processes for HOURS, a line for bin/torture.md: Linux, root, the tools that .ci/run installs
	@mkdir -p bin
	CI=true SEED=$(or $(SEED),new) go test ./tests/torture -run 'TestTorture$$' -v -timeout 0 -hours $(HOURS) -scene '$(SCENE)' -ledger $(CURDIR)/bin/torture.md

bench: ## compare a plain build with Redis and NATS, into docs/benchmarks.md and the README: 25 minutes, Linux
	go build -o bin/streamd-plain ./cmd/streamd
	$(if $(filter file,$(origin REDIS)),packaging/install-bench-tools)
	bin/streamd-plain bench summary --redis "$(REDIS)" --nats "$(NATS)" $(if $(ONLY),--only '$(ONLY)' --update) \
		--out docs/benchmarks.md --readme README.md --json bin/benchmarks-summary.json

bench-release: ## the cost of a write beside the last release: needs valgrind and an idle machine
	packaging/bench-release

bench-workers: build ## the speed of the worker libraries beside asynq, BullMQ and Celery
	go run -C tests/queuebench . $(CURDIR)/bin/streamd redis-server
	TESTS=all go test -C tests/integration/clients -run '^$$' -bench Libraries -benchtime 5x

# VS is another streamd to compare with. All paths must be absolute.
bench-fleet: ## the cost of a job with 500 waiting workers, into docs/benchmarks.md: 6 minutes, Linux
	go build -o bin/streamd-plain ./cmd/streamd
	go test ./tests/internal/fleet -run Measure -v -timeout 1h -streamd $(CURDIR)/bin/streamd-plain \
		-vs "$(VS)" -redis "$(REDIS)" -nats "$(NATS)" -out $(CURDIR)/docs/benchmarks.md

bench-suite: build ## all loads of one server, into bin/benchmarks.md: half an hour, Linux
	packaging/install-bench-tools
	bin/streamd bench suite --redis "$(REDIS)" --out bin/benchmarks.md --json bin/benchmarks.json

bench-cluster: build ## compare a cluster with Redis, replicas and WAIT, into bin/benchmarks.md: a quarter of an hour, Linux
	packaging/install-bench-tools
	bin/streamd bench cluster --out bin/benchmarks.md --json bin/benchmarks-cluster.json

scale: build ## what growing costs, and what others wait, into bin/benchmarks.md: a quarter of an hour, 8 GiB of memory
	bin/streamd bench scale --out bin/benchmarks.md

profile: build ## record the profile that guides the compiler (packaging/streamd.pgo); after changes of the hot paths
	packaging/record-profile bin/streamd

microbench: ## micro-benchmarks of the hot paths
	go test -run '^$$' -bench . -benchmem ./resp ./stream ./groups ./aof ./server/...

pictures: build ## renew the pictures of the console in docs/pictures: needs chromium, and npm ci in tests/integration/node
	packaging/take-pictures bin/streamd

docs: ## regenerate commands.md, settings.md and limits.md in docs/reference
	go test ./server/admin ./server/settings -run Doc -update
	go test ./server/internal/room -run Page -update

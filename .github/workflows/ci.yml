name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: golang:1.27-bookworm # .ci/run installs Debian's packages
      # Torture makes network namespaces, and mounts file systems on loop devices.
      # Tests under a memory limit make cgroups beside that of the container.
      options: --privileged --cgroupns host --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Find Go's version and caches
        id: go
        run: |
          {
            echo "version=$(go env GOVERSION)"
            echo "builds=$(go env GOCACHE)"
            echo "modules=$(go env GOMODCACHE)"
          } >> "$GITHUB_OUTPUT"
      # A new key begins with empty caches, so that they do not grow with each commit.
      - name: Keep Go's caches, the linter and the programs of releases
        uses: actions/cache@v4
        with:
          path: |
            ${{ steps.go.outputs.builds }}
            ${{ steps.go.outputs.modules }}
            ~/.cache/streamd/golangci-lint-*
            ~/.cache/streamd/releases
          key: ${{ steps.go.outputs.version }}-${{ runner.arch }}-${{ hashFiles('**/go.sum', '.ci/run', 'tests/lint', 'tests/suite/releases.go') }}
      - run: .ci/run

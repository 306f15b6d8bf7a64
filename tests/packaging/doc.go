// Package packaging tests the files in the folder packaging as users run them.
//
// The full run lets the real parsers read them: docker-compose, helm and promtool. The suites run
// them under the real systemd, podman, Compose, Kubernetes and Prometheus, while a client writes.
// That happens in namespaces without a route out (see internal/box), and needs Linux, root and
// debootstrap.
package packaging

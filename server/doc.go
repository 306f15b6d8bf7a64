// Package server puts the parts together. It listens, opens the data directory and loads the machine,
// while the loops tell clients that data is being loaded; then it has them serve.
//
// Programs and tests can start a server inside themselves with this package and server/settings
// (docs/embedding.md). The packages of its parts are not meant for use by other programs.
//
// docs/internals/architecture.md has the map of packages, and docs/internals/goroutines.md lists
// the goroutines of a running server.
package server

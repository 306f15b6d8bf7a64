// Package exports keeps snapshots and their bundles readable while a client copies them, although
// the server replaces and deletes them meanwhile.
//
// This package is not meant for use by other programs.
package exports

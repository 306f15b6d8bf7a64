// Package exports keeps snapshots and their bundles readable while a client copies them, although
// the server replaces and deletes them meanwhile.
//
// This package is no API: several folders of streamd share it, and any release may change it.
package exports

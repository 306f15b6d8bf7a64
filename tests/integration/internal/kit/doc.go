// Package kit starts servers, clusters and tools for the packages of tests/integration, and talks
// to them. Each of those packages calls [Main] from its TestMain.
//
// A helper belongs here once two packages need it. Relative paths begin in the folder of the
// calling package.
package kit

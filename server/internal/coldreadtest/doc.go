// Package coldreadtest tests what commands cost on streams with bundles. It counts attempts, reads,
// bytes and the memory of indexes, never time.
package coldreadtest

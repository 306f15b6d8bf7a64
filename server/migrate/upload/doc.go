// Package upload sends a large value in parts, for MIGRATE, streamd import and streamd restore.
// RESTORE with JOIN assembles the parts under a temporary key, so no client sees half a value. Each
// part renews that key's time to live, so a broken upload leaves nothing behind. Stream does the
// same for a Redis, which lacks JOIN.
//
// This package is not meant for use by other programs.
package upload

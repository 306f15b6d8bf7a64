// Package objects stores named objects in a directory or in S3-compatible storage: the target of
// backups. An object appears whole or not at all, and never changes.
//
// A name is a relative path with slashes, and does not end in ".tmp". Errors name the object, and
// never contain credentials.
//
// This package is not meant for use by other programs.
package objects

// Package obstacles finds the parts of a state that would not work if its slots were divided among
// several shards.
//
// This package is not meant for use by other programs.
package obstacles

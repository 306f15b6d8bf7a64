// Package obstacles finds the parts of a state that would not work if its slots were divided among
// several shards.
//
// This package is no API: several folders of streamd share it, and any release may change it.
package obstacles

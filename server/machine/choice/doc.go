// Package choice chooses random elements of a collection, for SPOP, SRANDMEMBER and similar
// commands of other types.
//
// The seed alone determines the choice. The log has the seed of an SPOP, and every node has to
// remove the same members, also when it reads the log years later. So the mapping from a seed to
// the chosen positions must never change.
package choice

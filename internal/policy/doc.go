// Package policy holds the options of streams and consumer groups that Redis does not have: retry,
// dead letters, retention. It knows their names, values and defaults. It also decides which value
// is in force: a value set on the stream or group itself wins. Otherwise the value comes from the
// first matching policy, in the order of their names.
//
//	Option   one row of the table: the option's name, scope and value format
//	Values   options with values, as a stream, a group or a policy has them; written canonically ("90s", "1kb")
//	Policy   Values for all keys and groups that match
//	List     the policies of a keyspace; it resolves Values into rules
//	StreamRules, GroupRules   the options in force, parsed; nil if none are in force
//
// The package is pure: its results depend only on the arguments.
package policy

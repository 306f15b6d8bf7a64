// Package definitions keeps the policies, groups, options, schedules and totals of a server in a
// YAML file. It uses only commands that any client can send.
//
//	file ──Parse──▶ Set ──┐
//	                      ├─NewPlan─▶ changes, losses ──Apply──▶ server
//	server ──Read──▶ Set ─┘   Set.YAML makes a file
//
// The server's own parsers check each definition and give it its canonical form, so the file knows
// all that the commands know.
package definitions

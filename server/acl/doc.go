// Package acl implements the access control lists of Redis: it decides what users may do.
//
//	"+xadd ~jobs:* (+xlen ~*)" ──New, With, Parse──▶ User ──Denies(Need)──▶ nil, or what is missing
//
// A User has a root selector, and one for each pair of parentheses. A command is allowed if a
// single selector allows the command itself, all its keys and all its channels. Rules about
// commands are kept in two forms. The checks use a bit for each command. ACL LIST and the ACL file
// use the text of the rules.
//
// The package is pure. The command table tells it which commands exist (Vocabulary), and callers
// tell it which permissions a command needs (Need). Users never change, so they may be used from
// any goroutine.
package acl

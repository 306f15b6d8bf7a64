// Package lua compiles and runs programs of Lua 5.1. It has no libraries; package script adds them.
//
//	text ──gopher-lua's parser──▶ syntax tree ──Compile──▶ Go closures ──State.Call──▶ values
//
// Each expression and each statement becomes a closure. Local variables have fixed slots on one
// stack. A variable that an inner function uses is copied into that function, unless it is assigned
// after its declaration: then both share a cell.
//
//	value.go table.go numbers.go   values
//	state.go call.go arena.go      the stack, calls, errors, and memory that lasts for one run
//	operators.go                   what operators do with unusual operands and metatables
//	respell.go tokens.go           the parts of Lua 5.1 that the parser would refuse
//	compile.go scope.go            functions, variables, labels
//	compile_*.go                   the closures for statements, expressions and operators
//
// Errors of a program are panics with an *Error, which State.Try recovers.
package lua

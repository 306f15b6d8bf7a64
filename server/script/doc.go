// Package script runs the Lua scripts of EVAL and the functions of FCALL.
//
//	EVAL text ──▶ Engine.Load ──▶ Script ──▶ Engine.Run ──redis.call──▶ Run.Call ──▶ the shard
//
// The language is Lua 5.1 (package lua). What scripts see besides it (redis.*, cjson, KEYS, ARGV, how replies become values and
// values replies) is Redis's: https://redis.io/docs/latest/develop/programmability/lua-api.
//
// One interpreter serves all scripts, one at a time. No script can change what the next one finds: see env.go.
// A second one serves all functions, whose libraries keep their variables: see library.go.
package script

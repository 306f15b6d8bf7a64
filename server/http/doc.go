// Package http is the monitoring interface of a server, over HTTP:
//
//	/              the console for browsers (package console), else a list of these paths
//	/metrics       metrics for Prometheus; each is a row of a table in a *metrics.go file
//	/readyz        200 if the server is ready to be used, else 503 and the reason
//	/livez         200 as long as the process answers
//	/version       version, commit and platform of the program
//	/debug/pprof/  profiles, for users who may run DEBUG
//
// A request has the same permissions as a client with the same user. Each request gets an
// executor.Client, so the executor checks logins, users, certificates and protected mode, and
// delays the answers to guessed passwords. Everybody may ask whether the server is ready and alive,
// as with PING. Everybody may also read the metrics if metrics-without-login allows it.
//
// The package runs one goroutine per connection, for at most 100 connections. It holds the
// executor's lock for a few hundred microseconds at a time.
package http

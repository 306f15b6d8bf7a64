// Package account counts what becomes of an application's jobs at the limits of memory and disk.
//
// A scene has four steps:
//
//  1. A producer adds jobs until it is refused. The workers' handlers wait meanwhile.
//  2. Handlers return one at a time, each after the producer has filled the server again. So the
//     server stays at its limit, however fast the machine and the clients are.
//  3. The producer stops, and the workers go on until they have drained the server or stand still.
//  4. The server gets room, and the workers drain it.
//
// Servers and workers that end are started again, as a service manager would do. The ledger knows
// each job by a number. It hears of answers from the producer and of runs from the handlers, so the
// server is asked only for its backlog, its failed jobs and its history.
package account

// Package integration holds the tests that see streamd as its users do: as a process with a socket.
//
//	transcript_test.go   dialogues in testdata/transcripts, in memory, over a socket, with a kill -9 after every line that
//	                     may have changed something, and against a real Redis for what that Redis has
//	differential_test.go generated sessions against a real Redis
//	crash_test.go        kill -9 under load: crash_load_test.go the clients, crash_check_test.go what must hold;
//	                     crash_state_test.go the whole state over each kind of restart
//	release_test.go      data that earlier releases have written, kept in testdata/releases
//	fault_test.go        failing disks, damage, foreign and newer directories, orderly stops
//	indoubt_test.go      servers on files that fail on request; clock_test.go on a clock that is set
//	client*_test.go      go-redis; tools_test.go redis-cli, redis-benchmark, python and node clients
//	frameworks_test.go   queue libraries that get retries from a policy; their workers are in the folders go, node and python
//	jobs_test.go         libraries with job queues of their own; their programs are in the folders go, node, php, python and ruby
//	                     jobs_faults_test.go each kind of their writes fails once, in the proxy of faultproxy_test.go
//	                     jobs_bench_linux_test.go how fast two of them are, beside Redis; cluster_pops_test.go what BRPOP loses with a leader
//	cluster_test.go      three processes that are one cluster; cluster_client_test.go go-redis while its leader is killed, again and
//	                     again, or nodes are stopped one by one, cluster_check_test.go what must hold then: -kills 30 -every 10s;
//	                     cluster_tools_test.go ioredis and redis-cli
//	hostile_test.go      clients that mean harm; hostile_text_test.go by what they say
//	import_test.go       streamd import, from a real Redis
//	soak_test.go         1,000 idle and 50 busy clients: -soak 10m
//
// Tests that need a tool (redis-server, redis-cli, python3 with redis, node, ruby, php) skip when it is missing, but fail when CI is set.
package integration

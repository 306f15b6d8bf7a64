package main

// importOrder lists the allowed imports. A package may import those on the left of its own "<", and
// all that they may import. If a new import does not fit, the code belongs in another package.
const importOrder = `
# Building blocks
NONE < resp, pages, internal/btrees, server/internal/cmath, server/internal/cron, internal/decimal
NONE < server/internal/budget, internal/field, internal/rfc3339, internal/slots, internal/textfile
internal/slots < internal/journal, server/machine
server/internal/budget, internal/decimal, internal/field, internal/rfc3339 < internal/filter
resp, internal/filter < internal/policy
internal/btrees, internal/filter < internal/totals
resp < internal/library, internal/oom
internal/oom < server/machine, cmd/streamd/internal/connect

# Values
pages, internal/policy, internal/totals < stream
stream < groups/flow
groups/flow < groups
groups < rdb
NONE < server/machine/geo, server/machine/hyperloglog
resp < server/machine/bitmap, server/machine/choice, server/machine/longdouble
pages < server/machine/bitmap, server/machine/packed
internal/btrees, server/machine/packed < server/internal/fieldmap

# The state machine and its types
rdb, internal/library, server/machine/choice, server/machine/packed < server/machine
server/machine < server/machine/list
server/machine, server/internal/cron < server/machine/streams
server/machine, server/internal/fieldmap < server/machine/hash, server/machine/set
server/machine, server/machine/geo < server/machine/zset
server/machine, server/machine/bitmap, server/machine/hyperloglog < server/machine/strings
server/machine/longdouble < server/machine/hash, server/machine/strings
server/machine/streams, server/machine/strings, server/machine/list < server/machine/types
server/machine/hash, server/machine/set, server/machine/zset < server/machine/types

# The log and the cluster
internal/journal < internal/journal/journaltest
internal/journal/journaltest < aof
aof, stream < aof/bundles
aof/bundles < aof/exports
NONE < internal/aligned
internal/aligned < cluster/store, cluster/peer
aof < cluster/store, server/backup/objects
server/backup/objects, internal/textfile < server/backup
cluster/store < cluster/group
internal/textfile < cluster/peer, server/backup/objects
cluster/peer < cluster/facts, server/certs
cluster/facts, cluster/group, aof/exports, internal/library, internal/policy < cluster

# The server
resp < server/acl, internal/workers
rdb < server/origin
server/internal/cmath < server/script/lua
internal/library, server/script/lua < server/script
internal/policy, server/certs < server/settings
rdb < server/migrate/upload
server/machine, server/migrate/upload, aof/bundles < server/migrate
NONE < server/internal/room, server/internal/collector
server/internal/collector < server/script, server/internal/memwatch
server/internal/room < server/session
server/machine/types, server/internal/room < server/internal/need
server/internal/need < server/executor
server/machine, server/settings, server/internal/room < server/internal/memwatch
server/machine, aof < server/holdfile
server/machine < server/obstacles
server/obstacles < server/executor
server/machine, server/settings, server/script, server/acl, cluster/facts < server/session
server/machine/streams, server/internal/memwatch, aof/bundles < server/shard
server/machine < server/partitions
server/partitions < server/command
NONE < server/internal/errcode, server/internal/timedlock
server/internal/errcode < server/executor
server/internal/timedlock < server/executor
server/machine/streams, server/session, server/migrate < server/command
server/machine/bitmap, server/machine/geo, server/machine/longdouble < server/command
NONE < internal/clusterclock
internal/clusterclock < cluster
server/session, server/machine/streams, internal/clusterclock < server/internal/health
server/internal/memwatch < server/internal/health
server/command, server/machine/types, server/internal/health < server/admin
server/command, server/machine/set, server/origin, server/shard < server/follow
server/internal/memwatch, internal/workers < server/follow
server/session, server/shard < server/internal/handback, server/internal/saving
server/session, server/shard < server/internal/diskwatch
server/internal/diskwatch < server/executor
server/session, server/shard, server/internal/memwatch, internal/workers < server/internal/spill
server/machine, aof/bundles < server/internal/coldread
server/session, server/shard, server/internal/coldread, internal/workers < server/internal/rdbsync
server/internal/rdbsync < server/executor
server/admin, server/follow, server/internal/handback, server/holdfile, server/internal/saving < server/executor
server/internal/spill < server/executor, server/internal/purge
server/internal/purge < server
server/admin < server/internal/nextstart
server/internal/nextstart < server
server/executor < server/console, server/loop
server/console < server/http
server/machine, cluster < server/backup
server/session, server/backup < server/backup/uploader
server/http, server/loop, server/backup/uploader < server

# For other programs
server < server/servertest
NONE < queue

# The program
resp < cmd/streamd/internal/cli
resp, cmd/streamd/internal/cli < cmd/streamd/internal/progress
cmd/streamd/internal/progress < cmd/streamd/internal/shell, cmd/streamd/internal/restore
server/backup, cmd/streamd/internal/progress < cmd/streamd/internal/storage
cmd/streamd/internal/storage < cmd/streamd/internal/restore
server/holdfile < cmd/streamd/internal/check
stream < cmd/streamd/internal/moment
cmd/streamd/internal/moment < cmd/streamd/internal/restore
NONE < internal/slowlink
internal/slowlink < bench, tests/torture
resp < bench, cmd/streamd/internal/connect
server/machine, server/settings, cmd/streamd/internal/cli < cmd/streamd/internal/connect
server/admin, cluster, cmd/streamd/internal/connect < cmd/streamd/internal/clusterctl
cluster, server/settings, cmd/streamd/internal/cli < cmd/streamd/internal/pod
cmd/streamd/internal/pod < cmd/streamd
cmd/streamd/internal/clusterctl < cmd/streamd/internal/demo, cmd/streamd/internal/fetch, cmd/streamd/internal/queues
internal/workers, cmd/streamd/internal/storage < cmd/streamd/internal/fetch
cmd/streamd/internal/demo, cmd/streamd/internal/fetch, cmd/streamd/internal/queues < cmd/streamd
cmd/streamd/internal/connect, cmd/streamd/internal/progress, server/migrate/upload < cmd/streamd/internal/importer, cmd/streamd/internal/restore
cmd/streamd/internal/connect, server/command, server/machine/types < cmd/streamd/internal/definitions
cmd/streamd/internal/cli < cmd/streamd/internal/definitions
cmd/streamd/internal/definitions < cmd/streamd
stream, cmd/streamd/internal/cli < cmd/streamd/internal/entryfile
cmd/streamd/internal/connect, cmd/streamd/internal/entryfile < cmd/streamd/internal/shell
cmd/streamd/internal/shell < cmd/streamd
queue, cmd/streamd/internal/connect, cmd/streamd/internal/entryfile < cmd/streamd/internal/work
cmd/streamd/internal/connect, internal/policy < cmd/streamd/internal/redrive
cmd/streamd/internal/work, cmd/streamd/internal/redrive < cmd/streamd
server/admin, server/origin < cmd/streamd/internal/importer
server, bench, server/backup, cmd/streamd/internal/importer < cmd/streamd
server/backup, cmd/streamd/internal/connect, server/obstacles, server/machine/types, server/settings < cmd/streamd/internal/restore
cmd/streamd/internal/restore < cmd/streamd/internal/check, cmd/streamd/internal/inspect, cmd/streamd/internal/salvage
cmd/streamd/internal/check, cmd/streamd/internal/inspect, cmd/streamd/internal/salvage < cmd/streamd
NONE < cmd/streamd/internal/sysmon
cmd/streamd/internal/sysmon < cmd/streamd

# Tests and tools
NONE < packaging/nestprofile
NONE < tests/lastrelease, tests/mutants, tests/race, tests/suite
aof < aof/crashfs
server/backup/uploader < cmd/streamd/internal/restore
server/backup/objects, tests/suite < tests/s3test
cluster/group < cluster/grouptest
NONE < cluster/nettest
resp < tests/history
resp < tests/packaging/internal/box
queue, server, tests/packaging/internal/box < tests/packaging
tests/history < tests/torture
bench, queue < tests/internal/fleet
server/executor < tests/executortest
server, tests/suite < tests/inprocess
server/executor, aof/crashfs < tests/combinations, server/internal/coldreadtest
tests/executortest, cluster, cluster/nettest, aof/crashfs, tests/history < tests/simulation
cmd/streamd, aof/crashfs, tests/history, tests/inprocess, tests/race < tests/integration
`

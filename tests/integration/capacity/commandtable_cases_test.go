package capacity

// largeValue is a kind of data that takes half of a container, and the commands that run on it.
type largeValue struct {
	name string
	// add is repeated to build the data. <n> counts, and <text> is a text of textBytes that starts
	// with that number.
	add       string
	textBytes int
	setup     []string // runs after that
	// commands are separated by commas. <n> is the number of the client, <all> a count above any
	// length, and <payload> the DUMP of a list of an eighth of the container.
	commands string
}

var largeValues = []largeValue{
	{name: "string", add: "APPEND k <text>", textBytes: 16 << 10, commands: `
		GET k, MGET k k k, GETRANGE k 1 -1, SUBSTR k 1 -1, GETEX k EX 1000, GETDEL k, GETSET k v,
		SET k v GET, DUMP k, COPY k d<n>, APPEND k v, SETRANGE k 5 v, SETRANGE d<n> 100000000 v,
		SETBIT d<n> 800000000 1, BITFIELD d<n> SET u8 800000000 1, BITOP NOT d<n> k, LCS k k,
		RESTORE d<n> 0 <payload>, RESTORE-ASKING d<n> 0 <payload>`},
	{name: "list", add: "RPUSH k <text>", textBytes: 500, commands: `
		LRANGE k 0 -1, LPOS k v COUNT 0, LPOP k <all>, RPOP k <all>, LMPOP 1 k LEFT COUNT <all>,
		BLMPOP 0.01 1 k LEFT COUNT <all>, LMOVEM k d LEFT LEFT COUNT <all> BULK,
		BLMOVEM k d LEFT LEFT 0.01 COUNT <all> OBO, DUMP k, COPY k d<n>, SORT k ALPHA,
		SORT_RO k BY nosort GET # GET #, SORT k ALPHA STORE d<n>`},
	{name: "hash", add: "HSET k <n> <text>", textBytes: 500, commands: `
		HGETALL k, HKEYS k, HVALS k, HSCAN k 0 COUNT <all>, HRANDFIELD k -300000 WITHVALUES, DUMP k,
		COPY k d<n>`},
	{name: "set", add: "SADD k <text>", textBytes: 500, setup: []string{"SADD o v"}, commands: `
		SMEMBERS k, SSCAN k 0 COUNT <all>, SRANDMEMBER k -300000, SPOP k 100000, SUNION k o, SINTER k k,
		SDIFF k o, SUNIONCARD 2 k o, SINTERCARD 2 k k, SDIFFCARD 2 k o, SUNIONSTORE d<n> k o,
		SINTERSTORE d<n> k k, SDIFFSTORE d<n> k o, DUMP k, COPY k d<n>`},
	{name: "zset", add: "GEOADD k 1 1 <text>", textBytes: 500, setup: []string{"ZADD o 1 v"}, commands: `
		ZRANGE k 0 -1 WITHSCORES, ZREVRANGE k 0 -1, ZRANGEBYSCORE k -inf inf, ZREVRANGEBYSCORE k inf -inf,
		ZRANGEBYLEX k - +, ZREVRANGEBYLEX k + -, ZSCAN k 0 COUNT <all>, ZRANDMEMBER k -300000,
		ZUNION 2 k o, ZINTER 2 k k, ZDIFF 2 k o, ZINTERCARD 2 k k, ZUNIONSTORE d<n> 2 k o,
		ZINTERSTORE d<n> 2 k k, ZDIFFSTORE d<n> 2 k o, ZRANGESTORE d<n> k 1 -1, ZPOPMIN k <all>,
		ZPOPMAX k <all>, ZMPOP 1 k MIN COUNT <all>, BZMPOP 0.01 1 k MIN COUNT <all>,
		ZMOVE k d MIN COUNT <all>, BZMOVE k d MIN 0.01 COUNT <all>, ZREMRANGEBYRANK k 0 60000,
		ZREMRANGEBYSCORE k 0 inf, ZREMRANGEBYLEX k - [6, GEOSEARCH k FROMLONLAT 1 1 BYRADIUS 1 km,
		GEOSEARCHSTORE d<n> k FROMLONLAT 1 1 BYRADIUS 1 km, GEORADIUS k 1 1 1 km, GEORADIUS_RO k 1 1 1 km,
		GEORADIUSBYMEMBER k <text> 1 km, GEORADIUSBYMEMBER_RO k <text> 1 km, DUMP k, COPY k d<n>`},
	{name: "keys", add: "SET <text> v", textBytes: 500, commands: `KEYS *, SCAN 0 COUNT <all>`},
	{name: "stream", add: "XADD k <n> key <n> text <text>", textBytes: 1000,
		setup: []string{"XGROUP CREATE k g 0", "XGROUP CREATE k f 0 FILTER .key>0"}, commands: `
		XRANGE k - +, XRANGE k - + FILTER .key>0, XREVRANGE k + -, XREAD STREAMS k 0,
		XREAD FILTER .key>0 STREAMS k 0, XREADGROUP GROUP g c<n> STREAMS k >,
		XREADGROUP GROUP f c<n> STREAMS k >, XINFO STREAM k FULL COUNT 0, XSEARCH k + COUNT 1000,
		XREDRIVE k TO d, DUMP k, XIMPORT DUMP k, COPY k d<n>`},
	{name: "pending", add: "XADD k <n> text <text>", textBytes: 1000,
		setup: []string{"XGROUP CREATE k g 0", "XREADGROUP GROUP g c STREAMS k >"}, commands: `
		XREADGROUP GROUP g c STREAMS k 0, XREADGROUP GROUP g c<n> CLAIM 0 STREAMS k >,
		XAUTOCLAIM k g c<n> 0 0 COUNT <all>, XPENDING k g - + <all>, XGROUP DUE k g COUNT <all>`},
	{name: "delayed", add: "XADD k DELAY 10h * text <text>", textBytes: 1000, commands: `
		XDELAYED k COUNT <all>, XIMPORT DUMP k`},
}

// otherCommands has the commands that need no case, by the reason. The name of a container stands
// for all of its subcommands.
var otherCommands = map[string]string{
	"the request names each element of the reply and the result": `
		xack xackadd xackdel xadd xclaim xcorrect xdel xdelay xdelex xdelivery xidmprecord xnack xtrace
		bitfield_ro getbit geoadd geodist geohash geopos hdel hexists hexpire hexpireat hexpiretime hget
		hgetdel hgetex himport hincrby hincrbyfloat hmget hmset hpersist hpexpire hpexpireat hpexpiretime
		hpttl hset hsetex hsetnx hstrlen httl blmove blpop brpop brpoplpush lindex linsert lmove lpush
		lpushx lset rpoplpush rpush rpushx sadd saddex sexpire sexpireat sexpiretime sismember smismember
		smove spersist spexpire spexpireat spexpiretime spttl srem sttl bzpopmax bzpopmin zadd zincrby
		zmovemember zmscore zrank zrem zrevrank zscore decr decrby incr incrby incrbyfloat increx mset
		msetex msetnx psetex setex setnx`,
	"the reply is short, and nothing is copied": `
		xlen xsetid xtrim bitcount bitpos hlen pfadd pfcount pfmerge del exists expire expireat expiretime
		move object persist pexpire pexpireat pexpiretime pttl randomkey rename renamenx touch ttl type
		unlink llen lrem ltrim scard zcard zcount zlexcount delex digest strlen dbsize flushall flushdb
		swapdb xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid`,
	"the reply has definitions, names or figures, but no values": `
		xcfgget xcfgset xdamaged xgroup|cfgget xgroup|cfgset xgroup|keys xgroup|help xinfo|consumers
		xinfo|groups xinfo|help xpartitions xpolicy xqueues xrates xschedule xtotal xhold bless function
		script`,
	"the data moves in parts": `migrate ximport xbackup xpurge handback sync save bgsave bgrewriteaof`,
	"they run the other commands": `
		multi exec discard watch unwatch eval eval_ro evalsha evalsha_ro fcall fcall_ro`,
	"they concern the connection or the server": `
		asking cluster readonly readwrite auth client echo hello ping quit reset select wait waitaof
		psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe unsubscribe acl
		command config debug failover info lastsave latency lolwut memory module monitor replconf
		replicaof role shutdown slaveof slowlog time`,
}

package capacity

// dataKind is a kind of data that fills a server, with the commands that programs run on it. The
// items of the data are numbered from 0, and <n> in a command is such a number.
type dataKind struct {
	add       string // adds items; it may have brackets
	itemBytes int    // about the memory of an item without its text
	textBytes []int  // the choices for the size of an item's text
	setup     string // runs before the fill

	// The other fields are lists that are separated by commas.
	readAll    string // commands with one large reply
	readEach   string // commands that read items
	removeAll  string // commands that remove many items; <many> is their number
	removeEach string // commands that remove or replace items

	// sweep is a script that lists all items and then removes them in batches.
	sweep string
}

var dataKinds = []dataKind{
	{
		add:        "MSET [k:<n> <text>]",
		itemBytes:  130,
		textBytes:  []int{20, 1000, 500_000},
		readAll:    "KEYS *",
		readEach:   "GET k:<n>, MGET [k:<n>], DUMP k:<n>",
		removeAll:  "FLUSHDB",
		removeEach: "DEL [k:<n>], UNLINK k:<n>, GETDEL k:<n>, SET k:<n> v GET, EXPIRE k:<n> 9999",
		sweep:      keysThenDel.lua,
	},
	{
		add:        "HSET k:<n> a <text> b 1",
		itemBytes:  200,
		textBytes:  []int{20, 1000},
		readAll:    "KEYS *",
		readEach:   "HGETALL k:<n>",
		removeAll:  "FLUSHALL",
		removeEach: "DEL [k:<n>], HDEL k:<n> a, HINCRBY k:<n> b 1, HEXPIRE k:<n> 9999 FIELDS 1 a",
		sweep:      keysThenDel.lua,
	},
	{
		add:        "RPUSH k [<text>]",
		itemBytes:  5,
		textBytes:  []int{100, 1000, 500_000},
		readAll:    "LRANGE k 0 -1",
		readEach:   "LINDEX k 0, LRANGE k 0 0",
		removeAll:  "LPOP k <many>, LTRIM k <many> -1, DEL k",
		removeEach: "RPOP k, LMOVE k other LEFT RIGHT",
	},
	{
		add:        "HSET k [<n> <text>]",
		itemBytes:  50,
		textBytes:  []int{20, 1000},
		readAll:    "HGETALL k, HKEYS k, HVALS k, HRANDFIELD k <many> WITHVALUES",
		readEach:   "HGET k <n>, HMGET k [<n>]",
		removeAll:  "DEL k",
		removeEach: "HDEL k [<n>], HGETDEL k FIELDS 1 <n>, HSET k [<n> v], HEXPIRE k 9999 FIELDS 1 <n>",
		sweep:      "for _, field in ipairs(redis.call('HKEYS', 'k')) do redis.call('HDEL', 'k', field) end",
	},
	{
		add:        "SADD k [<n><text>]",
		itemBytes:  40,
		textBytes:  []int{20, 1000},
		readAll:    "SMEMBERS k, SRANDMEMBER k <many>, SUNION k other",
		readEach:   "SRANDMEMBER k, SMISMEMBER k [<n><text>]",
		removeAll:  "SPOP k <many>, DEL k",
		removeEach: "SREM k [<n><text>], SPOP k, SMOVE k other <n><text>",
		sweep:      "for _, member in ipairs(redis.call('SMEMBERS', 'k')) do redis.call('SREM', 'k', member) end",
	},
	{
		add:        "ZADD k [<n> <n><text>]",
		itemBytes:  80,
		textBytes:  []int{20, 1000},
		readAll:    "ZRANGE k 0 -1 WITHSCORES, ZRANGEBYSCORE k 0 <many>, ZRANDMEMBER k <many>",
		readEach:   "ZRANGE k <n> <n>",
		removeAll:  "ZPOPMIN k <many>, ZREMRANGEBYSCORE k 0 <many>, DEL k",
		removeEach: "ZREM k [<n><text>], ZPOPMIN k, ZINCRBY k 0.5 <n><text>",
		sweep:      "for _, member in ipairs(redis.call('ZRANGE', 'k', 0, -1)) do redis.call('ZREM', 'k', member) end",
	},
	{
		setup:      "XGROUP CREATE k g 0 MKSTREAM",
		add:        "XADD k 1-<n> f <noise>",
		itemBytes:  15,
		textBytes:  []int{200, 4000, 500_000},
		readAll:    "XRANGE k - +, XREVRANGE k + -, XREAD STREAMS k 0, XINFO STREAM k FULL COUNT 0",
		readEach:   "XRANGE k 1-<n> 1-<n>",
		removeAll:  "XTRIM k MINID 1-<many>, XREADGROUP GROUP g w COUNT <many> STREAMS k >",
		removeEach: "XDEL k [1-<n>], XREADGROUP GROUP g w COUNT 1 STREAMS k >, XGROUP CREATECONSUMER k g <n>",
		sweep:      "for _, e in ipairs(redis.call('XRANGE', 'k', '-', '+')) do redis.call('XDEL', 'k', e[1]) end",
	},
	{
		add:        "XADD k DELAY 10h * f <noise>",
		itemBytes:  100,
		textBytes:  []int{200, 4000},
		readAll:    "XDELAYED k COUNT <many>",
		readEach:   "XDELAYED k COUNT 1",
		removeAll:  "DEL k",
		removeEach: "XTRIM k MAXLEN 0",
	},
}

// pileKind is state that connections pile up in the server.
type pileKind struct {
	name                      string
	opening, command, closing string // see clientsStep
	itemBytes                 int    // about the memory for one number without its text
	textBytes                 []int  // the choices for the size of the text
	// single says that a connection has only one such command in effect.
	single bool
	// waits says that the commands get no reply, and unfinished that their last bytes are not sent.
	waits, unfinished bool
}

var (
	nameSizes    = []int{10, 1000}
	requestSizes = []int{60_000, 1_000_000}
	scriptSizes  = []int{1000, 200_000}
)

var pileKinds = []pileKind{
	{name: "watch", command: "WATCH [<n><text>]", itemBytes: 150, textBytes: nameSizes},
	{name: "queued_reads", opening: "MULTI", command: "GET <n><text>", itemBytes: 100, textBytes: nameSizes},
	{
		name:      "queued_writes",
		opening:   "MULTI",
		command:   "SET q:<n> <text>",
		closing:   "EXEC",
		itemBytes: 150,
		textBytes: []int{10, 1000, 100_000},
	},
	{name: "eval", command: "EVAL return#'<n><text>' 0", itemBytes: 1000, textBytes: scriptSizes},
	{name: "script_load", command: "SCRIPT LOAD return#'<n><text>'", itemBytes: 1000, textBytes: scriptSizes},
	{
		name: "functions",
		command: "FUNCTION LOAD REPLACE #!lua<space>name=l<n><newline>" +
			"redis.register_function('f<n>',function()return'<text>'end)",
		itemBytes: 3000,
		textBytes: scriptSizes,
	},
	{name: "channels", command: "SUBSCRIBE <n><text>", itemBytes: 200, textBytes: nameSizes},
	{name: "patterns", command: "PSUBSCRIBE <n><text>*", itemBytes: 200, textBytes: nameSizes},
	{name: "shard_channels", command: "SSUBSCRIBE <n><text>", itemBytes: 200, textBytes: nameSizes},
	{
		name:      "tracked_keys",
		opening:   "HELLO 3,CLIENT TRACKING ON",
		command:   "MGET [<n><text>]",
		itemBytes: 150,
		textBytes: nameSizes,
	},
	{
		name:      "tracked_prefixes",
		opening:   "HELLO 3",
		command:   "CLIENT TRACKING ON BCAST PREFIX <n>:<text>",
		textBytes: requestSizes,
	},
	{name: "field_sets", command: "HIMPORT PREPARE s<n> [<n><text>]", itemBytes: 50, textBytes: nameSizes},
	{name: "names", command: "CLIENT SETNAME <text>", textBytes: requestSizes, single: true},
	{name: "library_names", command: "CLIENT SETINFO LIB-NAME <text>", textBytes: requestSizes, single: true},
	{name: "idle", command: "ECHO <text>", textBytes: []int{30_000, 60_000, 1_000_000}, single: true},
	{name: "blpop", command: "BLPOP [<n><text>] 0", itemBytes: 150, textBytes: nameSizes, single: true, waits: true},
	{
		name:      "xread",
		command:   "XREAD BLOCK 0 STREAMS [<n><text>] [$]",
		itemBytes: 200,
		textBytes: nameSizes,
		single:    true,
		waits:     true,
	},
	{
		name:      "behind_a_block",
		opening:   "BLPOP nothing 0",
		command:   "ECHO <text>",
		textBytes: requestSizes,
		single:    true,
		waits:     true,
	},
	{
		name:       "unfinished",
		command:    "SET q <text>",
		textBytes:  requestSizes,
		single:     true,
		waits:      true,
		unfinished: true,
	},
}

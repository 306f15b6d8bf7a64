package machine

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/stream"
)

// goldenCommands are commands with the ops that the first release logged for them at 1700000000000.
// Together they have every field and flag of version 1. They are frozen: what is added to a kind
// gets a line of its own at the end.
var goldenCommands = []goldenCommand{
	{"XADD s NOMKSTREAM IDMP p i MAXLEN ~ 1000 LIMIT 50 DELREF * f v", "01010080a0abfef962ff01ab070173017001690201660176010000d00f64"},
	{"XADD s IDMPAUTO p MINID 5-1 ACKED * f v", "01010080a0abfef96237d2080173017002016601760200000501"},
	{"XADD s 7-* f v", "01010080a0abfef962330401730201660176010700"},
	{"XADD s 7-1 f v g w", "01010080a0abfef962320173040166017601670177010701"},
	{"XADD s DELAY 30s * f v", "01020080a0abfef962b302821001730201660176010000e0d403"},
	{"XADD s IDMP p i MAXLEN 5 AT 1700000005000 * f v", "01020080a0abfef962ff02a22401730170016902016601760100000a90eeabfef962"},
	{"XTRIM s MAXLEN 10 DELREF", "02010080a0abfef9626328017301000014"},
	{"XTRIM s MINID ~ 5-0 LIMIT 7 ACKED", "02010080a0abfef962a301d00301730105000e"},
	{"XDEL s 1-1 2-0", "03010080a0abfef9622201730201010200"},
	{"XDELEX s DELREF IDS 1 1-1", "04010080a0abfef96223080173010101"},
	{"XDELEX s ACKED IDS 2 1-1 2-0", "04010080a0abfef962231001730201010200"},
	{"XSETID s 9-1 ENTRIESADDED 3 MAXDELETEDID 8-0", "05010080a0abfef9626380020173020901080006"},
	{"XACK s g 1-1 2-0", "06010080a0abfef96226017301670201010200"},
	{"XACKDEL s g DELREF IDS 1 1-1", "07010080a0abfef962270801730167010101"},
	{"XACKDEL s g ACKED IDS 2 1-1 2-0", "07010080a0abfef9622710017301670201010200"},
	{"XNACK s g FATAL IDS 1 1-1 RETRYCOUNT 5 FORCE", "08010080a0abfef962e701802001730167010101040a"},
	{
		"XREADGROUP GROUP g c COUNT 2 MAXCOUNT 3 MAXSIZE 4 CLAIM 5 NOACK STREAMS a b > 6-0",
		"09010080a0abfef962fd07801001670163020161016202ffffffffffffffffff01ffffffffffffffffff0106000406080a",
	},
	{"XCLAIM s g c 9 1-1 2-0 IDLE 8 RETRYCOUNT 7 FORCE JUSTID LASTID 6-0", "0a010080a0abfef962ef0380e00301730167016303010102000600120e10"},
	{"XCLAIM s g c 0 1-1 TIME 8", "0a010080a0abfef962af038080040173016701630101010110"},
	{"XAUTOCLAIM s g c 9 1-1 COUNT 8 JUSTID", "0b010080a0abfef962ef0180400173016701630101011210"},
	{"XGROUP CREATE s g $ MKSTREAM ENTRIESREAD 4", "0c010080a0abfef962678080180173016701000008"},
	{"XGROUP CREATE s g 5-0", "0c010080a0abfef962660173016701050001"},
	{"XGROUP CREATE s g 5-0", "0c030080a0abfef962678080200173016701050001"}, // after older entries
	{"XGROUP SETID s g $ ENTRIESREAD 4", "0d010080a0abfef962678080100173016701000008"},
	{"XGROUP SETID s g 5-0", "0d010080a0abfef962660173016701050001"},
	{"XGROUP DESTROY s g", "0e010080a0abfef9620601730167"},
	{"XGROUP CREATECONSUMER s g c", "0f010080a0abfef9620e017301670163"},
	{"XGROUP DELCONSUMER s g c", "10010080a0abfef9620e017301670163"},
	{"XCFGSET s IDMP-DURATION 5 IDMP-MAXSIZE 6", "11010080a0abfef962c20101730a0c"},
	{"XIDMPRECORD s p i 1-1", "12010080a0abfef9622e017301700169010101"},
	{"SET k v", "14010080a0abfef96212016b010176"},
	{"SET k v NX GET PXAT 1700000001000", "14010080a0abfef9625380808022016b010176d0afabfef962"},
	{"SET k v XX KEEPTTL", "14010080a0abfef9621380808044016b010176"},
	{"SET k v IFEQ w", "14010080a0abfef9621302016b0201760177"},
	{"SET k v IFNE w", "14010080a0abfef9621304016b0201760177"},
	{"SET k v IFDEQ w", "14010080a0abfef9621308016b0201760177"},
	{"SET k v IFDNE w", "14010080a0abfef9621310016b0201760177"},
	{"SETNX k v", "14010080a0abfef962138080808201016b010176"},
	{"GETDEL k", "15010080a0abfef96202016b"},
	{"GETEX k PXAT 1700000001000", "16010080a0abfef9624380808004016bd0afabfef962"},
	{"GETEX k PERSIST", "16010080a0abfef9620380808002016b"},
	{"MSET k v l w", "17010080a0abfef9621004016b0176016c0177"},
	{"MSETNX k v", "17010080a0abfef96211808080820102016b0176"},
	{"MSETEX 1 k v XX KEEPTTL", "17010080a0abfef96211808080c40102016b0176"},
	{"MSETEX 1 k v NX PXAT 1700000001000", "17010080a0abfef96251808080820102016b0176d0afabfef962"},
	{"APPEND k v", "18010080a0abfef96212016b010176"},
	{"INCRBY k -3", "19010080a0abfef96242016b05"},
	{"INCRBYFLOAT k 1.5", "1a010080a0abfef96212016b0103312e35"},
	{"SETRANGE k 5 v", "1b010080a0abfef96252016b0101760a"},
	{"DELEX k IFEQ v", "1c010080a0abfef9621302016b010176"},
	{"DELEX k IFNE v", "1c010080a0abfef9621304016b010176"},
	{"DELEX k IFDEQ v", "1c010080a0abfef9621308016b010176"},
	{"DELEX k IFDNE v", "1c010080a0abfef9621310016b010176"},
	{"INCREX k BYINT 5 LBOUND 1 UBOUND 9 SATURATE PXAT 1700000001000 ENX", "1d010080a0abfef962c30780808018016bd0afabfef9620a0212"},
	{"INCREX k BYFLOAT 1.5 UBOUND 9 PERSIST", "1d010080a0abfef9621380808002016b0303312e35000139"},
	{"SETBIT k 7 1", "6a030080a0abfef962c201016b0e02"},
	{"BITFIELD k OVERFLOW SAT INCRBY u8 #1 300", "6b030080a0abfef96212016b06084f564552464c4f570353415406494e4352425902753802233103333030"},
	{"BITOP ANDOR k a b", "6c030080a0abfef96252016b02016101620c"},
	{"PFADD k a b", "6d030080a0abfef96212016b0201610162"},
	{"PFMERGE k a b", "6e030080a0abfef96212016b0201610162"},
	{"DEL k l", "28010080a0abfef9621002016b016c"},
	{"RENAME k l", "29010080a0abfef96206016b016c"},
	{"RENAMENX k l", "29010080a0abfef9620780808002016b016c"},
	{"COPY k l DB 3 REPLACE", "2a010080a0abfef962478080808002016b016c06"},
	{"MOVE k 3", "2b010080a0abfef96242016b06"},
	{"PEXPIREAT k 1700000001000 NX", "2c010080a0abfef9624380808002016bd0afabfef962"},
	{"PEXPIREAT k 1700000001000 XX GT", "2c010080a0abfef962438080800c016bd0afabfef962"},
	{"PEXPIREAT k 1700000001000 LT", "2c010080a0abfef9624380808010016bd0afabfef962"},
	{"PERSIST k", "2d010080a0abfef96202016b"},
	{"FLUSHDB", "2e010080a0abfef96200"},
	{"FLUSHALL", "2f010080a0abfef96200"},
	{"SWAPDB 2 1", "30010080a0abfef962c0010402"},
	{"expired k", "31010080a0abfef96202016b"},
	{
		"CONFIG SET stream-node-max-bytes 4096 stream-node-max-entries 100 stream-idmp-duration 100 stream-idmp-maxsize 50",
		"32010080a0abfef962c0078040c801c80164",
	},
	{
		"CONFIG SET stream-node-max-bytes 4096 stream-node-max-entries 100 " +
			"stream-idmp-duration 100 stream-idmp-maxsize 50 list-max-listpack-size -1",
		"32020080a0abfef962d00702166c6973742d6d61782d6c6973747061636b2d73697a65022d318040c801c80164",
	},
	{"RESTORE k 0 payload ABSTTL JOIN", "33030080a0abfef9621301016b01077061796c6f6164"},
	{"RESTORE k 1700000001000 payload ABSTTL REPLACE IDLETIME 5", "33010080a0abfef962d3018080808002016b01077061796c6f6164d0afabfef9620a"},
	{"check -5", "34010080a0abfef962418080802009"},

	{"XADD s DELAY 30s * f v", "01030080a0abfef962b306821001730201660176010000e0d403c0a907"},
	{"XIDMPRECORD s p i 1-1", "12030080a0abfef962ae04017301700169010101c0a907"},
	{"XNACK s g FATAL IDS 1 1-1", "08030080a0abfef962e701808010017301670101010401"},
	{"XREADGROUP GROUP g c STREAMS a >", "09030080a0abfef962bd048080100167016301016101ffffffffffffffffff01ffffffffffffffffff0101"},
	{"XCLAIM s g c 0 1-1", "0a030080a0abfef962af0180801001730167016301010101"},
	{"XAUTOCLAIM s g c 9 1-1 COUNT 8", "0b030080a0abfef962ef018080100173016701630101011210"},
	{"XGROUP DELCONSUMER s g c", "10030080a0abfef9620f808010017301670163"},
	{"due s 1000", "39030080a0abfef962438080100173d00f"},

	{"XADD s * f v", "01030080a0abfef9623382800101730201660176010000"}, // DELAYFIELD is a path
	{"XADD s TTL 30s UNIQUE n REPLACE WITHIN 1m * f v", "01030080a0abfef962b33082800e01730201660176010000016e02e0d403c0a907"},
	{
		"XSCHEDULE SET s n EVERY 1s UNTIL 1800000000000 MISSED no * f v",
		"7a030080a0abfef962d3310101730201660176d00f80c0e285e368016e02d0afabfef96200",
	},
	{
		"XSCHEDULE SET s n CRON @daily TZ UTC OVERLAP no * f v",
		"7a030080a0abfef9629f3002017306406461696c79035554430201660176016e02d0afabfef96200",
	},
	{"XACKADD s g c 1-1 out MAXLEN 5 * f v", "7d030080a0abfef9627322036f7574050173016701630166017602010100000a"},
	{"XTOTAL SET s n WINDOW 1m EVERY 10s BY f FILTER .f TO out", "7e030080a0abfef962d6110173036f7574050166000000022e66c0a907a09c01016e"},
	{"XDELAY s 1-1 5ms", "6f030080a0abfef9626201730101010a"},
	{"FUNCTION LOAD REPLACE c", "70040080a0abfef962d010010a00010161016301016600020161"},
	{"XTOTAL DEL s n", "7f030080a0abfef96282100173016e"},
	{"XSCHEDULE DEL s n", "7b030080a0abfef96282100173016e"},
	{"XACKADD s g c 1-1 out RECEIPT 7:9 * f v", "7d050080a0abfef96233828020036f7574050173016701630166017603010107090000"},
	{
		"XREADGROUP GROUP g c WITHRECEIPTS STREAMS s >",
		"09050080a0abfef962bd0480200167016301017301ffffffffffffffffff01ffffffffffffffffff0101",
	},
	{"XDELIVERY s g FAIL IDS 1 1-1 7:9 DELAY 5ms ERROR why", "83050080a0abfef962ef23808038017301670377687901010102010a020e12"},
	{"XSCHEDULE RESET s", "82050080a0abfef9628220017301d0afabfef962"},
	{"XSCHEDULE RUN s n", "7c030080a0abfef96282100173016e"},
	{"XDEL s 1-1", "03030080a0abfef962a220017301010102d0afabfef96200"},
	{"due s 1000", "39030080a0abfef962c2200173d00f02d0afabfef96200"},
	{"XADD s MAXLEN 10 KEEPREF * f v", "01020080a0abfef96273a2400173020166017601000014"},
	{"XTRIM s MAXLEN 10 KEEPREF", "02020080a0abfef96263a040017301000014"},
	{"due s 1000 REJECTED 7", "39020080a0abfef962c2010173d00f0e"},
	{"XCFGSET s MAXLEN 5 MAXAGE default", "11020080a0abfef96212017304064d41584c454e0135064d41584147450764656661756c74"},
	{"XGROUP CREATE s g $ VISIBILITY 30s", "0c020080a0abfef9625780801001730167020a5649534942494c4954590333307301"},
	{
		"XGROUP CFGSET s g VISIBILITY 30s DLQ {*}:dead",
		"35020080a0abfef9621601730167040a5649534942494c4954590333307303444c51087b2a7d3a64656164",
	},
	{
		"XPOLICY SET p MATCH jobs:* MAXLEN 5 VISIBILITY 30s",
		"36020080a0abfef9621302017006066a6f62733a2a00064d41584c454e01350a5649534942494c49545903333073",
	},
	{"XPOLICY SET p MATCH jobs:* GROUP w* MAXDELIVER 5", "36020080a0abfef96212017004066a6f62733a2a02772a0a4d415844454c495645520135"},
	{"XPOLICY DEL p", "37020080a0abfef962020170"},
	{"XNACK s g FAIL IDS 1 1-1 DELAY 5000ms", "08020080a0abfef962e703808008017301670101010201904e"},
	{"XNACK s g FAIL IDS 1 1-1 ERROR e", "08040080a0abfef962ef018080200173016701650101010201"},
	{"XCORRECT d 1-1 REPLACE f v", "75040080a0abfef962330201640201660176010101"},
	{"XREDRIVE d TO t COUNT 5", "38020080a0abfef9624701016401740a"},
	{"XREDRIVE d IDS 1 1-1", "38020080a0abfef962220164010101"},
	{"XREDRIVE d IDS 1 1-1", "38040080a0abfef962a320808080800401640101010100"}, // corrected
	{"due s 1000 g c", "39020080a0abfef9625201730201670163d00f"},
	{"resumed 5000", "3a020080a0abfef96240904e"},
	{"resumed 5000 maybe without a delivery", "3a030080a0abfef9624101904e"},
	{"policies REVISION 7 p", "3b020080a0abfef96210011207010170012a000001064d41584c454e0135"},

	{"HSET h f v g w", "46020080a0abfef962120168040166017601670177"},
	{"HMSET h f v", "46020080a0abfef962132001680201660176"},
	{"HSETNX h f v", "46020080a0abfef962131101680201660176"},
	{"HSETEX h FNX PXAT 1700000001000 FIELDS 2 f v g w", "46020080a0abfef96253190168040166017601670177d0afabfef962"},
	{"HSETEX h FXX KEEPTTL FIELDS 1 f v", "46020080a0abfef962131601680201660176"},
	{"HDEL h f g", "47020080a0abfef9621201680201660167"},
	{"HGETDEL h FIELDS 2 f g", "47020080a0abfef962130101680201660167"},
	{"HINCRBY h f -3", "48020080a0abfef96252016801016605"},
	{"HINCRBYFLOAT h f 1.5", "49020080a0abfef96212016802016603312e35"},
	{"HPEXPIREAT h 1700000001000 NX FIELDS 2 f g", "4a020080a0abfef962538880800201680201660167d0afabfef962"},
	{"HPEXPIREAT h 1700000001000 XX FIELDS 1 f", "4a020080a0abfef96253888080040168010166d0afabfef962"},
	{"HPEXPIREAT h 1700000001000 GT FIELDS 1 f", "4a020080a0abfef96253888080080168010166d0afabfef962"},
	{"HPEXPIREAT h 1700000001000 LT FIELDS 1 f", "4a020080a0abfef96253888080100168010166d0afabfef962"},
	{"HPERSIST h FIELDS 1 f", "4a020080a0abfef96213020168010166"},
	{"HGETEX h PERSIST FIELDS 1 f", "4a020080a0abfef96213030168010166"},
	{"HGETEX h PXAT 1700000001000 FIELDS 1 f", "4a020080a0abfef96253090168010166d0afabfef962"},
	{"fields-expired h 1000", "4b020080a0abfef962420168d00f"},
	{"fields-expired h 1000 the earliest first", "4b030080a0abfef96243010168d00f"},
	{"hash-imported h f v g w", "4c020080a0abfef962120168040166017601670177"},
	{"ZADD k NX CH INCR 1.5 m", "5c020080a0abfef962930880808062016b01016d01000000000000f83f"},
	{"ZADD k XX GT 1 m 2 n", "5c020080a0abfef96293088080800c016b02016d016e02000000000000f03f0000000000000040"},
	{"ZADD k LT -inf m", "5c020080a0abfef962930880808010016b01016d01000000000000f0ff"},
	{"ZREM k m n", "5d020080a0abfef96212016b02016d016e"},
	{"ZREMRANGEBYRANK k 1 -1", "5e020080a0abfef962c201016b0201"},
	{"ZREMRANGEBYSCORE k (1 (2", "5f020080a0abfef96283081a016b02000000000000f03f0000000000000040"},
	{"ZREMRANGEBYLEX k [a (b", "60020080a0abfef9621304016b02025b61022862"},
	{"ZPOPMIN k", "61020080a0abfef9625001016b01"},
	{"ZPOPMAX k 2", "61020080a0abfef962510101016b04"},
	{"BZPOPMAX k l 0", "61020080a0abfef962510302016b016c01"},
	{"ZMOVE k l MAX COUNT 5", "67030080a0abfef9625501016c01016b0a"},
	{"ZMOVE k l BYSCORE (1 (2", "67030080a0abfef96295081a016c01016b02000000000000f03f0000000000000040"},
	{"ZMOVEMEMBER k l XX MEMBERS 1 a", "68030080a0abfef9621780808004016b016c010161"},
	{"ZMOVEMEMBER k l NX MEMBERS 2 a b", "68030080a0abfef9621780808002016b016c0201610162"},
	{"ZMPOP 2 k l MIN COUNT 5", "61020080a0abfef962510202016b016c0a"},
	{"ZRANGESTORE d k 1 2", "62020080a0abfef962c605016b0164020401"},
	{"ZRANGESTORE d k (2 (1 BYSCORE REV LIMIT 1 2", "62020080a0abfef962870e1b016b0164020402000000000000f03f0000000000000040"},
	{"ZRANGESTORE d k [a + BYLEX", "62020080a0abfef962970404016b016402025b61012b01"},
	{"ZUNIONSTORE d 2 k l WEIGHTS 1 2 AGGREGATE MAX", "63020080a0abfef962d208016402016b016c0402000000000000f03f0000000000000040"},
	{"ZINTERSTORE d 2 k l WEIGHTS 1 0.5 AGGREGATE MIN", "64020080a0abfef962d208016402016b016c0202000000000000f03f000000000000e03f"},
	{"ZDIFFSTORE d 2 k l", "65020080a0abfef96212016402016b016c"},
	{
		"GEOSEARCHSTORE d k FROMLONLAT 15 37 BYRADIUS 200 km ASC COUNT 3 ANY STOREDIST",
		"66030080a0abfef962c7080d016b016406040000000000408f400000000000002e4000000000008042400000000000006940",
	},
	{
		"GEOSEARCHSTORE d k FROMMEMBER m BYBOX 1 2.5 mi DESC",
		"66030080a0abfef962970802016b016401016d058fc2f5285c25994000000000000000000000000000000000000000000000f03f0000000000000440",
	},
	{
		"GEORADIUSBYMEMBER k m 5 m STORE d",
		"66030080a0abfef962970810016b016401016d04000000000000f03f000000000000000000000000000000000000000000001440",
	},
	{
		"GEORADIUS k 1 2 5 ft STOREDIST d",
		"66030080a0abfef962870818016b016404fd87f4dbd781d33f000000000000f03f00000000000000400000000000001440",
	},
	{"BLESS SET k NO-EVICT", "77030080a0abfef96202016b"},
	{"BLESS CLEAR k NO-EVICT", "77030080a0abfef9620301016b"},
	{
		"follow 10.0.0.1 6379 0123456789abcdef0123456789abcdef01234567 1099511627776 3 7 chosen by REPLICAOF a snapshot is being loaded",
		goldenFollow,
	},
	{"bundle k 10 TAIL", "71040080a0abfef9624301016b14"},
	{"rewrite k 1-1 1-1", "72040080a0abfef96222016b0201010101"},
	{"rewrite k 1-1 1-1 BLOCK", "72050080a0abfef9622301016b0201010101"},
	{"XDAMAGED DROP k 1-1", "73040080a0abfef962a220016b0101010104"},
	{"slot rules on", "74040080a0abfef9620101"},
	{"XIMPORT NOTE k payload", "76040080a0abfef96212016b01077061796c6f6164"},
	{"XIMPORT PLACE k e r 1 REPLACE", "81040080a0abfef962538080808002016b020165017202"},
	{"XIMPORT PLACE k e r 0 MERGE 1-1", "81040080a0abfef96232016b0201650172010101"},
	{"XIMPORT FORGET k", "76040080a0abfef96202016b"},
	{"RESTORE k 0 payload ABSTTL REPLACE", "33040080a0abfef962138480808002016b01077061796c6f6164"},
	{"follow   0 0 1 1 the same source as before", "78040080a0abfef9628106010202"},
	{"follow   100 0 0 the same source as before", "78030080a0abfef9624101c801"},
	// These ops had a room of one byte.
	{"XNACK s g FATAL IDS 1 1-1", "08060080a0abfef962e74180801001730167010101040102"},
	{"XREADGROUP GROUP g c STREAMS a >", "09060080a0abfef962bd448080100167016301016101ffffffffffffffffff01ffffffffffffffffff010102"},
	{"XCLAIM s g c 0 1-1", "0a060080a0abfef962af418080100173016701630101010102"},
	{"XAUTOCLAIM s g c 9 1-1 COUNT 8", "0b060080a0abfef962ef41808010017301670163010101121002"},
	{"XDELIVERY s g FAIL IDS 1 1-1 7:9 DELAY 5ms ERROR why", "83060080a0abfef962ef63808038017301670377687901010102010a020e1202"},
	{"due s 1000 SHED-FINISHED 2 SHED-HISTORY 3", "39060080a0abfef962c3468080400173d00f040602"},
	{"due s 1000 WITHHELD", "39070080a0abfef96243010173d00f"},
	{"bundle k 10 1-1 DELAYED", "71070080a0abfef9626302016b01010114"},
	{"rewrite k 10 1-1 2-1 3-1 DELAYED", "72070080a0abfef9626302016b0301010201030114"},
	{"XDAMAGED DROP k 1 1-1", "73070080a0abfef962e220016b010101020104"},
	{"RESTORE k 0 payload ABSTTL", "33080080a0abfef9621308016b01077061796c6f6164"},
}

type goldenCommand struct{ command, encoded string }

func TestGoldenCommands(t *testing.T) {
	type seen struct {
		fields uint16
		flags  Flags
	}
	covered := map[Kind]seen{}
	for _, g := range slices.Concat(goldenCommands, listCommands) {
		src, err := hex.DecodeString(g.encoded)
		if err != nil {
			t.Fatal(err)
		}
		var op Op
		if rest, err := DecodeOp(src, &op); err != nil || len(rest) > 0 {
			t.Errorf("%s: %v, %d bytes left", g.command, err, len(rest))
			continue
		}
		if got := string(bytes.Join(op.Command(), []byte(" "))); got != g.command {
			t.Errorf("%s is shown as %s", g.command, got)
		}
		if got := AppendOp(nil, &op); !bytes.Equal(got, src) {
			t.Errorf("%s: encoded as %x, want %x", g.command, got, src)
		}
		c := covered[op.Kind]
		covered[op.Kind] = seen{c.fields | uint16(op.present()), c.flags | op.Flags&opRules[op.Kind].flags}
	}
	covered[XAckAdd] = seen{covered[XAdd].fields, covered[XAdd].flags | covered[XAckAdd].flags} // it has the row of XADD
	for i := range opKinds {
		k, rule := Kind(i), opRules[i]
		if rule.apply == nil {
			continue
		}
		if got, ok := covered[k]; !ok || got != (seen{rule.fields, rule.flags}) {
			t.Errorf("%s: goldenCommands has fields %b and flags %#x, its row %b and %#x",
				k, got.fields, uint32(got.flags), rule.fields, uint32(rule.flags))
		}
	}
}

// TestAddedOption adds an option to a kind. Ops with the option get version 6, which earlier
// releases refuse; ops without it do not.
func TestAddedOption(t *testing.T) {
	row := opKinds[XTrim]
	row.Fields6.N3, row.Flags6 = "another", append(slices.Clip(row.Flags6), OpFlag{1 << 29, "ANOTHER"})
	before := opRules[XTrim]
	op := Op{Logged: Logged{Kind: XTrim, Flags: TrimMaxLen, Key: []byte("s"), IDs: []stream.ID{{}}}}
	plain := AppendOp(nil, &op)
	opRules[XTrim] = row.rule(XTrim)
	defer func() { opRules[XTrim] = before }()
	if got := AppendOp(nil, &op); !bytes.Equal(got, plain) || got[1] != 1 {
		t.Errorf("an op without the option became %x, was %x", got, plain)
	}
	op.Flags, op.N[3] = op.Flags|1<<29, 5
	later := AppendOp(nil, &op)
	var back Op
	if _, err := DecodeOp(later, &back); err != nil || back.N[3] != 5 || later[1] != 6 {
		t.Errorf("%x: %v, %+v", later, err, back)
	}
	opRules[XTrim] = before
	if _, err := DecodeOp(later, &back); err == nil || !strings.HasSuffix(err.Error(), "XTRIM has n3, which this streamd does not know") {
		t.Errorf("a program without the option says %v", err)
	}
}

// TestLaterKind: each op of a kind that came after the first release has a later version, even one
// without fields. Programs of the second release must refuse the kinds that came after it.
func TestLaterKind(t *testing.T) {
	for _, since := range []int{2, 3, 4, 5, 6} {
		row := OpSpec{Name: "LATER", Apply: (*Machine).applyFlushAll, Since: since}
		later := Op{Logged: Logged{Kind: firstQuery - 1}}
		defer func() { opRules[later.Kind] = opRule{} }()
		opRules[later.Kind] = row.rule(later.Kind)
		encoded := AppendOp(nil, &later)
		var back Op
		if _, err := DecodeOp(encoded, &back); err != nil || int(encoded[1]) != since || later.Level() != since {
			t.Errorf("%x: level %d, %v", encoded, later.Level(), err)
		}
	}
	for k := range Kind(lastOfFirst) {
		if free := k == 0 || k == 19 || k >= 30 && k <= 39; free != (opKinds[k].Apply == nil) {
			t.Errorf("kind %d is not one of the first release: numbers of later ones are above %d", k, lastOfFirst)
		}
	}
	second := []Kind{Sort}
	for _, kinds := range [][2]Kind{
		{XGroupCfgSet, SetPolicies},
		{ListPush, ListTrim},
		{HashSet, HashImport},
		{SAdd, SStore},
		{ZAdd, ZDiffStore},
	} {
		for k := kinds[0]; k <= kinds[1]; k++ {
			second = append(second, k)
		}
	}
	for k := Kind(lastOfFirst) + 1; k.Writes(); k++ {
		if row := opKinds[k]; row.Apply != nil && slices.Contains(second, k) == (row.Since > 2) {
			t.Errorf("the row of %s has Since: %d", row.Name, row.Since)
		}
	}
}

// TestFieldOutsideItsRow: an op must not get into the log with a field that its row does not have.
func TestFieldOutsideItsRow(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("FLUSHALL with a key was encoded")
		}
	}()
	AppendOp(nil, &Op{Logged: Logged{Kind: FlushAll, Key: []byte("k")}})
}

var update = flag.Bool("update", false, "rewrite the table of kinds in docs/internals/format/ops.md")

const opsPage = "../../docs/internals/format/ops.md"

func TestOpsPage(t *testing.T) {
	page, err := os.ReadFile(opsPage)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(page), "\n| kind | command |")
	_, tail, found := strings.Cut(rest, "\n\n")
	if !found {
		t.Fatal("the page has no table of kinds")
	}
	want := head + "\n" + kindsTable() + "\n" + tail
	switch {
	case want == string(page):
	case !*update:
		t.Error("docs/internals/format/ops.md is stale: run go test ./server/machine -run OpsPage -update")
	default:
		if err := os.WriteFile(opsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// kindsTable returns the rows of opKinds as a text.
func kindsTable() string {
	var b strings.Builder
	b.WriteString("| kind | command | version | fields | flags |\n|---|---|---|---|---|\n")
	saidFor := map[string]int{} // the first kind with each long description of a field
	for i := range opKinds {
		k := &opKinds[i]
		if k.Apply == nil {
			continue
		}
		var fields, flags []string
		since := max(k.Since, 1)
		if Kind(i) > lastOfFirst {
			since = max(since, 2)
		}
		for _, part := range []struct {
			version int
			fields  OpFields
			flags   []OpFlag
		}{
			{1, k.Fields, k.Flags},
			{2, k.Fields2, k.Flags2},
			{3, k.Fields3, k.Flags3},
			{4, k.Fields4, k.Flags4},
			{5, k.Fields5, k.Flags5},
			{6, k.Fields6, k.Flags6},
			{7, k.Fields7, k.Flags7},
			{8, OpFields{}, k.Flags8},
		} {
			later := ""
			if part.version > since {
				later = fmt.Sprintf(" (v%d)", part.version)
			}
			for at, what := range part.fields.list() {
				if first, said := saidFor[what]; said {
					what = fmt.Sprintf("as in kind %d", first)
				} else if len(what) > 40 {
					saidFor[what] = i
				}
				if name := fieldNames[at+1]; what != "" && what != name {
					fields = append(fields, name+": "+what+later)
				} else if what != "" {
					fields = append(fields, name+later)
				}
			}
			for _, f := range part.flags {
				name := f.Name
				if strings.ContainsAny(name, "*~$") {
					name = "`" + name + "`"
				}
				flags = append(flags, fmt.Sprintf("%s %#x%s", name, uint32(f.Bit), later))
			}
		}
		names := k.Name
		if k.Also != "" {
			names += ", " + k.Also
		}
		cell := strings.Join(fields, "; ")
		if k.What != "" {
			cell = strings.TrimPrefix(cell+". "+k.What, ". ")
		}
		fmt.Fprintf(&b, "| %d | %s | %d | %s | %s |\n", i, names, since, cell, strings.Join(flags, ", "))
	}
	return strings.ReplaceAll(b.String(), "|  |", "| |")
}

// Shows the orders of each minute by region. It only reads a stream: the server does the sums.
const { Link, pairs } = require("./server");

async function main() {
  const link = new Link();
  for (let last = "0"; ; ) {
    const reply = await link.call(["XREAD", "BLOCK", 2000, "STREAMS", "{orders}:per-minute", last]);
    for (const [entry, fields] of reply?.[0][1] ?? []) {
      const { from, region, count, sum } = pairs(fields);
      console.log(new Date(Number(from)).toTimeString().slice(0, 5), region, count, "orders for", sum);
      last = entry;
    }
  }
}

main();

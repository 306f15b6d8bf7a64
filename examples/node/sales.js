// Shows the orders of each minute by region. It only reads a stream: the server does the sums.
const { client, retry } = require("./server");

const RESULTS = "{orders}:per-minute";
let last = "0";

async function show() {
  for (;;) {
    for (const [, results] of (await client.xread("BLOCK", 2000, "STREAMS", RESULTS, last)) || []) {
      for (const [entry, fields] of results) {
        const get = (name) => fields[fields.indexOf(name) + 1];
        const minute = new Date(Number(get("from"))).toTimeString().slice(0, 5);
        console.log(minute, get("region"), get("count"), "orders for", get("sum"));
        last = entry;
      }
    }
  }
}

retry(show);

// Shows the orders of each minute by region. It only reads a stream: the server does the sums.
const { connect } = require("./settings");

async function main() {
  const client = connect();
  for (let last = "0"; ; ) {
    const reply = await client.xread("BLOCK", 2000, "STREAMS", "{orders}:per-minute", last);
    for (const [id, words] of reply?.[0][1] ?? []) {
      const field = (name) => words.find((_, i) => i % 2 && words[i - 1] === name);
      const minute = new Date(Number(field("from"))).toTimeString().slice(0, 5);
      console.log(minute, field("region"), field("count"), "orders for", field("sum"));
      last = id;
    }
  }
}

main();

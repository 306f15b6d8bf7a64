// The jobs of jobsbench.js, with clients/node: workerbench.js HOST:PORT add|work COUNT.
const { Redis } = require("ioredis");
const { jsonFields, Queue } = require("streamd");

const [addr, role, count] = process.argv.slice(2);
const queue = new Queue(new Redis(`redis://${addr}`, { lazyConnect: true }), "bench");
let done = 0;

async function handle(m) {
  m.json();
  done++;
  if (done === Number(count)) console.log("done");
}

if (role === "add") {
  queue.addMany(Array.from({ length: Number(count) }, (_, job) => jsonFields({ job })));
} else {
  console.log("ready");
  queue.work("g", handle, { concurrency: 50, keep: 86_400_000 });
}

// The jobs of jobsbench.js, with clients/node: workerbench.js HOST:PORT add|work COUNT [named].
// With `named`, which both roles need, the jobs have a name, and the worker has one middleware.
const { Redis } = require("ioredis");
const { Job, jsonFields, Queue, router } = require("streamd");

const [addr, role, count, named] = process.argv.slice(2);
const queue = new Queue(new Redis(`redis://${addr}`, { lazyConnect: true }), "bench");
const bench = new Job("bench");
const options = { concurrency: 50, keep: 86_400_000 };
let done = 0;

function note() {
  done++;
  if (done === Number(count)) console.log("done");
}

async function handle(m) {
  m.json();
  note();
}

async function passOn(_, next) {
  await next();
}

if (role === "add") {
  const payloads = Array.from({ length: Number(count) }, (_, job) => ({ job }));
  if (named) bench.addMany(queue, payloads);
  else queue.addMany(payloads.map(jsonFields));
} else {
  console.log("ready");
  if (named) queue.work("g", router(bench.handle(async () => note())), { ...options, middleware: [passOn] });
  else queue.work("g", handle, options);
}

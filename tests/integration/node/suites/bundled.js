// The test bundles this program with a minifier, which renames all classes.
const { deepEqual, equal, rejects } = require("node:assert/strict");
const { Redis } = require("ioredis");
const { Job, Later, Permanent, Queue, router } = require("streamd");

const queueOf = (stream, db) => new Queue(new Redis(process.env.STREAMD_URL, { lazyConnect: true, db }), stream);

async function main() {
  const queue = queueOf("orders");
  const job = new Job("bill");
  await queue.work("first", () => {}, { untilEmpty: true }); // neither the stream nor the group exists
  const ids = await job.addMany(queue, [1, 2]);
  const errors = [new Later(1), new Permanent("no bank")];
  const handle = () => errors.length && Promise.reject(errors.shift());
  await queue.work("second", router(job.handle(handle)), { untilEmpty: true });
  const statuses = await Promise.all(ids.map((id) => queue.status(id, "second")));
  const ends = statuses.map(({ state, error }) => `${state}, ${error.split("\n")[0]}`);
  deepEqual(ends.sort(), ["dead, Permanent: no bank", "done, "]);

  // The reply of the server decides whether a call is repeated, and what its error says.
  equal((await queueOf("none").status("1-1", "g")).state, "unknown");
  await rejects(queueOf("orders", 99).add({ n: 1 }, { timeout: 20_000 }), { message: /out of range$/ });
}

main();

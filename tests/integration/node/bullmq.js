// What BullMQ has beyond adding and doing jobs: bullmq.js HOST:PORT. Each of these is a script of its own that it sends to the server.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { FlowProducer, Job, Queue, QueueEvents, Worker } = require("bullmq");

const [host, port] = process.argv[2].split(":");
const connection = { host, port: Number(port) };
const PATIENCE = 60000;

async function waiting(queue) {
  await queue.pause();
  for (const [name, priority] of [["low", 10], ["high", 1], ["mid", 5], ["none", 0]]) await queue.add(name, {}, { priority });
  for (const n of [1, 2]) await queue.add("once", { n }, { deduplication: { id: "one" } });
  const late = await queue.add("late", {}, { delay: 1e6, jobId: "late" });
  assert.equal(await late.getState(), "delayed");
  await late.promote();
  assert.equal(await late.getState(), "waiting");
  assert.deepEqual(await queue.getCountsPerPriority([0, 1, 5, 10]), { 0: 3, 1: 1, 5: 1, 10: 1 });
  await late.updateProgress(42);
  await late.log("line");
  assert.deepEqual(await queue.getJobLogs("late"), { logs: ["line"], count: 1 });
  assert.equal((await Job.fromId(queue, "late")).progress, 42);
  return late;
}

// BullMQ finds its workers by their names in CLIENT LIST. Each queue asks on its own connection.
async function countWorkers() {
  const workers = Array.from({ length: 6 }, () => new Worker("count", async () => {}, { connection }));
  await Promise.all(workers.map((worker) => once(worker, "ready")));
  for (let i = 0; i < 3; i++) {
    const queue = new Queue("count", { connection });
    assert.equal(await queue.getWorkersCount(), workers.length);
    await queue.close();
  }
  await Promise.all(workers.map((worker) => worker.close()));
}

async function main() {
  await countWorkers();
  const queue = new Queue("tour", { connection });
  const events = new QueueEvents("tour", { connection });
  await events.waitUntilReady();
  const ends = (job) => job.waitUntilFinished(events, PATIENCE);
  const late = await waiting(queue);

  const order = [];
  const worker = new Worker("tour", async (job) => {
    order.push(job.name);
    if (job.name === "bad") throw new Error("refused");
    return job.name === "parent" ? Object.values(await job.getChildrenValues()).sort() : job.name;
  }, { connection, limiter: { max: 100, duration: 500 } });
  await queue.resume();
  assert.equal(await ends(late), "late");
  const low = (await queue.getJobs(["prioritized", "active", "completed"])).find((job) => job.name === "low");
  await ends(low);
  assert.deepEqual(order, ["none", "once", "late", "high", "mid", "low"]);

  const children = [{ name: "a", queueName: "tour" }, { name: "b", queueName: "tour", children: [{ name: "c", queueName: "tour" }] }];
  const flow = new FlowProducer({ connection });
  const tree = await flow.add({ name: "parent", queueName: "tour", children });
  assert.deepEqual(await ends(tree.job), ["a", "b"]);

  const bad = await queue.add("bad", {}, { attempts: 2, backoff: { type: "exponential", delay: 10 } });
  await assert.rejects(ends(bad), /refused/);
  assert.deepEqual((await queue.getFailed()).map((job) => [job.name, job.attemptsMade]), [["bad", 2]]);
  await (await Job.fromId(queue, bad.id)).remove();

  const many = await queue.addBulk(Array.from({ length: 150 }, (_, i) => ({ name: "many", data: { i } }))); // more than the limiter allows at once
  await ends(many.at(-1));

  const ticked = new Promise((done) => worker.on("completed", (job) => job.name === "tick" && done()));
  await queue.upsertJobScheduler("every", { every: 100 }, { name: "tick" });
  await ticked;
  assert.equal(await queue.removeJobScheduler("every"), true);

  await worker.close();
  assert.equal((await queue.clean(0, 50, "completed")).length, 50);
  await queue.drain(true);
  await queue.obliterate({ force: true });
  assert.ok(Object.values(await queue.getJobCounts()).every((n) => n === 0));
  await Promise.all([events, flow, queue].map((one) => one.close()));
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});

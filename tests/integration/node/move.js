// The services of a team that moves: move.js plain|sentinel|cluster HOST:PORT NAME BACKLOG.
// They add BACKLOG jobs to a stream and to a BullMQ queue, and keep adding jobs faster than their
// workers finish them. With a BACKLOG of 0 they only finish all jobs, and end.
// A line of output is "added JOB", "ran JOB", or "finished JOB" once the server has confirmed that.
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

const [kind, addr, name] = process.argv.slice(2);
const backlog = Number(process.argv[5]);
const server = { host: addr.split(":")[0], port: Number(addr.split(":")[1]) };
const complain = (error) => console.error(error.message);

function connect() {
  const where = kind === "sentinel" ? { sentinels: [server], name: "mymaster" } : server;
  const client = kind === "cluster" ? new Redis.Cluster([server]) : new Redis({ ...where, maxRetriesPerRequest: null });
  return client.on("error", complain);
}

// forever repeats a step, also after the server has begun to refuse it.
async function forever(step) {
  for (;;) await step().catch((error) => sleep(100, complain(error)));
}

async function run(job) {
  console.log("ran", job);
  if (backlog > 0) await sleep(40);
}

function consume(consumer) {
  const client = connect();
  const read = async (id) => (await client.xreadgroup("GROUP", "workers", consumer, "COUNT", 5, "BLOCK", 1000, "STREAMS", "jobs", id))?.[0][1] ?? [];
  forever(async () => {
    const pending = await read("0");
    for (const [id, [, job]] of pending.length > 0 ? pending : await read(">")) {
      await run(job);
      await client.xack("jobs", "workers", id);
      console.log("finished", job);
    }
  });
}

async function main() {
  const client = connect();
  const queue = new Queue("{mail}", { connection: connect() }).on("error", complain);
  if (!(await client.exists("jobs"))) await client.xgroup("CREATE", "jobs", "workers", 0, "MKSTREAM");
  let count = 0;
  const add = async () => {
    const job = `${name}-${count++}`;
    await client.xadd("jobs", "*", "job", `stream-${job}`);
    console.log("added", `stream-${job}`);
    await queue.add(`bullmq-${job}`, {}, { removeOnComplete: count % 2 === 0, delay: count % 10 === 0 ? 1000 : 0 });
    console.log("added", `bullmq-${job}`);
  };
  while (count < backlog) await add();

  ["ann", "bob"].forEach(consume);
  new Worker("{mail}", (job) => run(job.name), { connection: connect(), concurrency: 2, lockDuration: 3000, stalledInterval: 1000, maxStalledCount: 100 })
    .on("completed", (job) => console.log("finished", job.name))
    .on("error", complain);
  if (backlog > 0) return forever(() => add().then(() => sleep(10)));

  for (; ; await sleep(100)) {
    const [group] = await client.xinfo("GROUPS", "jobs");
    const field = (label) => group[group.indexOf(label) + 1];
    const unread = await client.xrange("jobs", `(${field("last-delivered-id")}`, "+", "COUNT", 1);
    if (unread.length + field("pending") + (await queue.getJobCountByTypes("waiting", "active", "delayed")) === 0) break;
  }
  process.stdout.write("", () => process.exit(0));
}

main();

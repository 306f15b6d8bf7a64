// Job queues as their documentation says: jobs.js LIBRARY HOST:PORT QUEUE add COUNT PAUSE_MS, and work [CRASH_AFTER].
// Of twenty jobs two fail at first, and one is due a second later. A worker does one job at a time. With CRASH_AFTER it kills itself when
// it has begun as many. bullmq also takes the addresses of a cluster's nodes, with commas between them.
// After "sentinel://" they are the addresses of Sentinels.
const { setTimeout: sleep } = require("node:timers/promises");

const [library, addr, name, role, number, pause] = process.argv.slice(2);
const nodes = addr.replace("sentinel://", "").split(",").map((one) => ({ host: one.split(":")[0], port: Number(one.split(":")[1]) }));
const redis = nodes[0];

const failsAtFirst = (job) => job % 10 === 3;
const delay = (job) => (job % 20 === 7 ? 1000 : 0);

let begun = 0;

async function handle(job, isFirst) {
  console.log("began", job);
  begun += 1;
  if (begun === Number(number)) process.kill(process.pid, "SIGKILL");
  if (failsAtFirst(job) && isFirst) throw new Error("not yet");
  console.log("done", job);
}

const acked = (job) => console.log("acked", job);
const problem = (error) => console.error(String(error));

// add has one job after the other added, each again until that has worked.
async function add(one) {
  for (let job = 0; job < Number(number); ) {
    try {
      await one(job);
      job += 1;
      if (Number(pause)) await sleep(Number(pause));
    } catch (error) {
      problem(error);
    }
  }
}

async function bullmq() {
  const { Queue, Worker } = require("bullmq");
  const prefix = "{bull}"; // keeps all keys in one slot
  const cluster = () => new (require("ioredis").Cluster)(nodes, { redisOptions: { maxRetriesPerRequest: null } });
  const direct = () => (nodes.length > 1 ? cluster() : redis);
  const connection = addr.startsWith("sentinel://") ? { sentinels: nodes, name: "mymaster" } : direct();
  if (role === "add") {
    const queue = new Queue(name, { connection, prefix });
    queue.on("error", problem);
    await add((job) => queue.add("job", { job }, { jobId: `job-${job}`, attempts: 5, delay: delay(job) }));
    await queue.close();
    process.exit(); // a cluster's client would go on
  }
  const options = { connection, prefix, lockDuration: 3000, stalledInterval: 1000, maxStalledCount: 5 };
  const worker = new Worker(name, (job) => handle(job.data.job, job.attemptsMade === 0), options);
  worker.on("completed", (job) => acked(job.data.job));
  worker.on("error", problem);
}

async function bull() {
  const Queue = require("bull");
  const settings = { lockDuration: 3000, stalledInterval: 1000, maxStalledCount: 5 };
  const queue = new Queue(name, { redis, prefix: "{bull}", settings });
  queue.on("error", problem);
  if (role === "add") {
    await add((job) => queue.add({ job }, { jobId: `job-${job}`, attempts: 5, delay: delay(job) }));
    return queue.close();
  }
  queue.on("completed", (job) => acked(job.data.job));
  await queue.process((job) => handle(job.data.job, job.attemptsMade === 0));
}

async function bee() {
  const Queue = require("bee-queue");
  // After an error bee-queue looks for due jobs only when nearTermWindow has passed.
  const settings = { stallInterval: 3000, activateDelayedJobs: true, nearTermWindow: 5000 };
  const queue = new Queue(name, { redis, isWorker: role === "work", ...settings });
  queue.on("error", problem);
  if (role === "add") {
    await add((job) => queue.createJob({ job }).setId(`job-${job}`).retries(4).delayUntil(Date.now() + delay(job)).save());
    return queue.close();
  }
  await queue.ready(); // without it, a worker whose first connection closes would hang
  queue.on("succeeded", (job) => acked(job.data.job));
  queue.checkStalledJobs(1000, (error) => error && problem(error));
  queue.process((job) => handle(job.data.job, job.options.retries === 4));
}

({ bullmq, bull, "bee-queue": bee })[library]();

// BullMQ for tests/integration/account: account.js OPTIONS add|work. A job's name is its number.
const readline = require("node:readline");
const { FlowProducer, Queue, Worker } = require("bullmq");

const { url, handler, slots, flowJobs, resultBytes, mixed } = JSON.parse(process.argv[2]);
const { hostname, port } = new URL(url);
const connection = { host: hostname, port: Number(port) };
const report = (error) => console.error(String(error));

// By default BullMQ keeps every job, so that a full server would never take another one.
const opts = resultBytes ? {} : { removeOnComplete: true };

// Delayed jobs fall due for a minute, so also once the workers stand still.
function optsOf(number) {
  const kinds = [{}, { priority: 1 + (number % 5) }, { delay: 1000 * (number % 61) }];
  return mixed ? { ...opts, ...kinds[number % kinds.length] } : opts;
}

function jobProducer() {
  const queue = new Queue("jobs", { connection }).on("error", report);
  return (number, payload) => queue.add(String(number), { payload }, optsOf(number));
}

function flowProducer() {
  const flows = new FlowProducer({ connection }).on("error", report);
  return (first, payload) => {
    const job = (_, i) => ({ name: String(first + i), queueName: "jobs", data: { payload }, opts });
    const [parent, ...children] = Array.from({ length: flowJobs }, job);
    return flows.add({ ...parent, children });
  };
}

async function add() {
  const produce = flowJobs ? flowProducer() : jobProducer();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [number, payload] = line.split(" ");
    try {
      await produce(Number(number), payload);
      console.log();
    } catch (error) {
      console.log(JSON.stringify(String(error)));
    }
  }
  process.exit();
}

async function handle(job) {
  const response = await fetch(`${handler}?${job.name}`);
  await response.text();
  return "r".repeat(resultBytes);
}

function work() {
  new Worker("jobs", handle, { connection, concurrency: slots }).on("error", report);
}

({ add, work })[process.argv[3]]();

// The worker of TestWorkerScenes: scenes.js node, or scenes.js produce.
const { existsSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster, Redis } = require("ioredis");
const { Later, Permanent, Queue } = require("streamd");

const { env } = process;
const [stream, ...lowerPriority] = String(env.SCENE_STREAM).split(",");

function connect() {
  const nodes = String(env.EXAMPLE_ADDR).split(",").map((a) => ({ host: "127.0.0.1", port: Number(a.split(":")[1]) }));
  const given = { username: env.EXAMPLE_USER, password: env.EXAMPLE_PASSWORD, commandTimeout: 60e3, lazyConnect: true };
  if (env.SCENE_SENTINEL) return new Redis({ ...given, sentinels: nodes, name: "mymaster" });
  if (nodes.length > 1) return new Cluster([nodes[0]], { redisOptions: given, lazyConnect: true });
  return new Redis({ ...given, ...nodes[0] });
}

/** @typedef {{text: string, cents: number, tags: string[]}} Payload */
/** @param {import("streamd").Message<Payload>} m */
async function handle(m) {
  const { name, data } = m.fields;
  if (!name) return console.log("payload", m.json().text, m.json().cents, m.json().tags.join("+"));
  if (name === "block") await sleep(100); // the next read is under way then
  console.log(`start ${name} ${m.attempt}`);
  if (name.startsWith("result")) return m.setResult(`${stream}:results`, { name });
  if (name === "poison") throw new Error(`poisoned ${data}`);
  if (name === "hopeless" || m.raw("data")?.toString("hex") !== "ff00fe") throw new Permanent("hopeless");
  if (name === "later") throw new Later(3600e3);
  if (name === "busy") return block(700);
  const hangs = name.startsWith("hang");
  while (!existsSync(`${env.SCENE_GATES}/${name}`)) {
    if (name === "block") block(50);
    else await sleep(50, null, { ref: !hangs });
    if (m.signal.aborted && !hangs) {
      console.log(`cancelled ${name}`);
      throw new Permanent("cancelled");
    }
  }
}

function block(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

const number = (name, unit = 1) => (env[`SCENE_${name}`] ? Number(env[`SCENE_${name}`]) * unit : undefined);
/** @type {Queue<Payload>} */
const queue = new Queue(connect(), stream);
if (process.argv[2] === "produce") {
  queue.addJSON({ text: '<ü😀"', cents: 1990, tags: ["from", "node"] });
} else {
  queue.work("g", handle, {
    concurrency: number("SLOTS") ?? 2,
    lowerPriority,
    stopTimeout: number("STOP", 1000),
    timeout: number("TIMEOUT", 1000),
    resultTimeout: number("RESULT_TIMEOUT", 1000),
    keep: number("KEEP", 1000),
    attempts: number("ATTEMPTS"),
    maxStuck: number("MAX_STUCK"),
    backoff: env.SCENE_BACKOFF?.split(",").map((seconds) => Number(seconds) * 1000),
    cancelWhenCutOff: Boolean(env.SCENE_LEASE),
  });
}

// deadleader.js HOST PORT PID CLIENT: a client that reads and writes goes on after the node PID has failed.
const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

const node = { host: process.argv[2], port: Number(process.argv[3]) };
const keys = ["a", "b", "c"]; // one of each shard

const nodeRedis = (name, options) => require(name).createCluster({ rootNodes: [{ socket: node }], ...options });

// ioredis notices a dead leader by itself, so it gets a frozen one.
const scenes = {
  "node-redis": ["SIGKILL", () => nodeRedis("redis")],
  useReplicas: ["SIGKILL", () => nodeRedis("old-redis", { useReplicas: true })],
  nameless: ["SIGKILL", () => nodeRedis("old-redis", { useReplicas: true, defaults: { disableClientInfo: true } })],
  scaleReads: ["SIGSTOP", () => new Cluster([node], { scaleReads: "all", lazyConnect: true })],
};

// A command for a dead node waits without end.
async function untilAnswered(send) {
  const attempt = () => Promise.all(keys.map(send)).catch(() => sleep(100));
  while (!(await Promise.race([attempt(), sleep(1000)])));
}

async function main() {
  const [signal, create] = scenes[process.argv[5]];
  const client = create().on("error", () => {});
  await client.connect();
  await untilAnswered((key) => client.set(key, "before"));
  process.kill(Number(process.argv[4]), signal);
  setInterval(() => keys.forEach((key) => client.get(key).catch(() => {})), 200);
  await untilAnswered((key) => client.set(key, "after"));
}

setTimeout(() => {
  console.log("the client still waits for the failed leader");
  process.exit(1);
}, 120e3);
main().then(() => process.exit(0));

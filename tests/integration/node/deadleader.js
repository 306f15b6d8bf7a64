// deadleader.js HOST PORT PID PACKAGE: node-redis, set up by the manual, goes on after the node PID is killed.
const { setTimeout: sleep } = require("node:timers/promises");
const { createCluster } = require(process.argv[5]);

const node = { host: process.argv[2], port: Number(process.argv[3]) };
const useReplicas = process.argv[5] === "old-redis";
const keys = ["a", "b", "c"]; // one of each shard

// A command for a dead node waits without end.
async function untilAnswered(send) {
  const attempt = () => Promise.all(keys.map(send)).catch(() => sleep(100));
  while (!(await Promise.race([attempt(), sleep(1000)])));
}

async function main() {
  const client = createCluster({ rootNodes: [{ socket: node }], useReplicas }).on("error", () => {});
  await client.connect();
  await untilAnswered((key) => client.set(key, "before"));
  process.kill(Number(process.argv[4]), "SIGKILL");
  setInterval(() => keys.forEach((key) => client.get(key).catch(() => {})), 200);
  await untilAnswered((key) => client.set(key, "after"));
}

setTimeout(() => {
  console.log("the client still waits for the dead leader");
  process.exit(1);
}, 120e3);
main().then(() => process.exit(0));

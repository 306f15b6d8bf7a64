// cutoff.js HOST PORT: ioredis clients write to a cluster. After SIGUSR2 each asks random nodes for
// the slots, as it would over time, and then has to make another write.
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const node = { host: process.argv[2], port: Number(process.argv[3]) };
let cut = false;

function connect() {
  const client = new Redis.Cluster([node], { slotsRefreshInterval: 5000, redisOptions: { commandTimeout: 5000 } });
  return client.on("error", () => {});
}

async function work(client, n) {
  const write = () => sleep(200).then(() => client.set(`key${n}`, "v")).catch(() => {});
  while (!cut) await write();
  for (let i = 0; i < 5; i++) await new Promise((resolve) => client.refreshSlotsCache(resolve));
  let reply;
  while (!reply) reply = await write();
}

async function main() {
  const clients = Array.from({ length: 48 }, connect);
  await Promise.all(clients.map((client) => client.ping()));
  process.once("SIGUSR2", () => (cut = true));
  console.log("connected");
  await Promise.all(clients.map(work));
  console.log("all have written");
}

main().then(() => process.exit(0));

// failover.js HOST:PORT KEY MODULE: the application of balanced_failover_test.go, with the ioredis
// at the path MODULE.
const { setTimeout: sleep } = require("node:timers/promises");

const [addr, key, modulePath] = process.argv.slice(2);
const Redis = require(modulePath);

function problem(task, error) {
  console.log(error instanceof Redis.ReplyError ? "refused" : "failed", task, String(error));
}

const connect = () => new Redis(`redis://${addr}`).on("error", (error) => problem("event", error));

async function repeat(task, step) {
  const client = connect();
  for (;;) {
    try {
      console.log(`${task} ${await step(client)}`);
      if (task === "read") continue;
    } catch (error) {
      problem(task, error);
    }
    await sleep(20);
  }
}

let added = 0;
let pushed = 0;
let lastID = "0";

repeat("add", async (client) => {
  await client.xadd(key, "IDMP", "app", added, "*", "n", added);
  return added++;
});
repeat("push", async (client) => {
  pushed += 1;
  await client.rpush(`${key}:list`, pushed);
  return pushed;
});
repeat("count", async (client) => {
  const before = added;
  return before - (await client.xlen(key));
});
repeat("read", async (client) => {
  const [[, [[id, fields]]]] = await client.xread("COUNT", 1, "BLOCK", 0, "STREAMS", key, lastID);
  lastID = id;
  return fields[1];
});
repeat("publish", (client) => client.publish(key, 0));

const subscriber = connect();
subscriber.on("message", (_, message) => console.log("receive", message));
subscriber.subscribe(key);

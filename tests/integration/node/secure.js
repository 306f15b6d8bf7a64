// A restricted user over TLS: secure.js ioredis|node-redis CA STREAM HOST:PORT... With several addresses they are a cluster, whose leader dies
// when this says "half". What was not answered is repeated.
const { readFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const assert = require("node:assert/strict");

const [library, authority, STREAM, ...addrs] = process.argv.slice(2);
const GROUP = "billing", MANY = 40;
const username = "worker", password = "secret", ca = readFileSync(authority);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// Each connects and returns a function that sends a command, given as words.
const libraries = {
  ioredis() {
    const Redis = require("ioredis");
    const login = { username, password, tls: { ca } };
    const nodes = addrs.map((addr) => ({ host: addr.split(":")[0], port: Number(addr.split(":")[1]) }));
    const client = nodes.length > 1 ? new Redis.Cluster(nodes, { redisOptions: login }) : new Redis({ ...nodes[0], ...login });
    client.on("error", () => {}); // each command has its own
    return (...words) => client.call(...words);
  },
  async "node-redis"() {
    const { createClient, createCluster } = require("redis");
    const socket = { tls: true, ca }, urls = addrs.map((addr) => `rediss://${addr}`), many = urls.length > 1;
    const open = async () => {
      const client = many
        ? createCluster({ rootNodes: urls.map((url) => ({ url, socket })), defaults: { username, password, socket } })
        : createClient({ url: urls[0], username, password, socket });
      client.on("error", () => {});
      return client.connect();
    };
    const keyed = (words) => (words[0] === "XREADGROUP" ? words.at(-2) : words[0] === "XGROUP" ? words[2] : words[1]);
    let client = await open();
    // It connects to a node that has died again and again, and asks no other who leads now. A new client does.
    const renew = async () => {
      client.destroy();
      client = await open();
      throw new Error("the leader does not answer");
    };
    return (...words) => {
      if (!many) return client.sendCommand(words);
      let answered = false;
      const reply = client.sendCommand(keyed(words), false, words).finally(() => (answered = true));
      return Promise.race([reply, sleep(2_000).then(() => answered || renew())]);
    };
  },
};

async function main() {
  const send = await libraries[library]();
  const again = async (...words) => {
    for (const end = Date.now() + 60_000; ;) {
      try {
        return await Promise.race([send(...words), sleep(5_000).then(() => { throw new Error("no answer"); })]);
      } catch (error) {
        if (/NOPERM|BUSYGROUP/.test(error.message) || Date.now() > end) throw error;
        await sleep(50);
      }
    }
  };
  await assert.rejects(again("SET", "others", "x"), /NOPERM/);
  await again("XADD", STREAM, "*", "n", "-1");
  await again("XGROUP", "CREATE", STREAM, GROUP, "0").catch((error) => assert.match(error.message, /BUSYGROUP/));
  for (let n = 0; n < MANY; n++) {
    if (n === MANY / 2) {
      console.log("half");
      await new Promise((resolve) => createInterface({ input: process.stdin }).once("line", resolve));
    }
    await again("XADD", STREAM, "*", "n", `${n}`);
  }
  const seen = new Set();
  while (seen.size <= MANY) {
    const reply = await again("XREADGROUP", "GROUP", GROUP, "alice", "COUNT", "10", "STREAMS", STREAM, ">");
    for (const [id, fields] of reply[0]?.[1] ?? reply[STREAM]) { // RESP3 has a map
      seen.add(fields[1]);
      await again("XACK", STREAM, GROUP, id);
    }
  }
  console.log("done");
  process.exit(0);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});

// primaries.js HOST PORT: the cluster clients of ioredis and node-redis act on all primaries.
const assert = require("node:assert");
const Redis = require("ioredis");
const { createCluster } = require("redis");

const node = { host: process.argv[2], port: Number(process.argv[3]) };
const keys = Array.from({ length: 300 }, (_, n) => `key${n}`).sort();
const library = "#!lua name=l\nredis.register_function('get', function(k) return redis.call('get', k[1]) end)";

// `primaries` has a function for each primary that sends it a command.
async function check(client, primaries, evalSha, callFunction) {
  const onAll = (...words) => Promise.all(primaries.map((send) => send(words)));
  await Promise.all(keys.map((key) => client.set(key, key)));
  const found = [];
  for (const send of primaries) {
    let cursor = "0";
    do {
      const [next, page] = await send(["SCAN", cursor]);
      found.push(...page);
      cursor = next;
    } while (cursor !== "0");
  }
  assert.deepEqual(found.sort(), keys);

  await onAll("SCRIPT", "FLUSH");
  const [sha] = await onAll("SCRIPT", "LOAD", "return redis.call('get', KEYS[1])");
  await onAll("FUNCTION", "LOAD", "REPLACE", library);
  for (const key of keys.slice(0, 20)) {
    assert.equal(await evalSha(sha, key), key);
    assert.equal(await callFunction(key), key);
    assert.equal(await client.get(key), key);
  }
  await onAll("FLUSHALL");
  for (const key of keys) assert.equal(await client.get(key), null);
}

async function main() {
  // Where every node leads, a read of "all" is redirected until it meets its leader.
  for (const scaleReads of ["master", "all"]) {
    const client = new Redis.Cluster([node], { scaleReads, slotsRefreshTimeout: 60000, maxRedirections: 100 });
    await client.ping();
    const primaries = client.nodes("master").map((primary) => (words) => primary.call(...words));
    await check(client, primaries, (sha, key) => client.evalsha(sha, 1, key), (key) => client.fcall("get", 1, key));
  }
  const client = createCluster({ rootNodes: [{ socket: node }] });
  await client.connect();
  const primaries = client.masters.map((primary) => (words) => primary.client.sendCommand(words));
  await check(client, primaries, (sha, key) => client.evalSha(sha, { keys: [key] }), (key) => client.fCall("get", { keys: [key] }));

  // This client overlooks primaries, so it only reads and writes. Version 6.4 may fail to connect.
  const reader = require("old-redis").createCluster({ rootNodes: [{ socket: node }], useReplicas: true });
  await reader.connect();
  for (const key of keys.slice(0, 20)) {
    await reader.set(key, key);
    while ((await reader.get(key)) !== key); // a replica may lag for a moment
    await reader.del(key);
  }
}

main().then(() => process.exit(0));

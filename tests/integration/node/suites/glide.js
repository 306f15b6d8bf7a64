// glide.js HOST:PORT: six plain clients of valkey-glide share a counter, a script and a channel.
const assert = require("node:assert/strict");
const { Batch, GlideClient, GlideClientConfiguration, Script } = require("@valkey/valkey-glide");

const [host, port] = process.argv[2].split(":");
const PATIENCE = 60000;
const { Exact } = GlideClientConfiguration.PubSubChannelModes;

function connect() {
  return GlideClient.createClient({
    addresses: [{ host, port: Number(port) }],
    requestTimeout: PATIENCE,
    advancedConfiguration: { connectionTimeout: PATIENCE },
    pubsubSubscriptions: { channelsAndPatterns: { [Exact]: new Set(["news"]) } },
  });
}

async function main() {
  const clients = [];
  for (let i = 0; i < 6; i++) clients.push(await connect());

  const script = new Script("return redis.call('INCR', KEYS[1])");
  assert.equal(await clients[0].invokeScript(script, { keys: ["count"] }), 1);
  for (const [i, client] of clients.entries()) {
    assert.deepEqual(await client.scriptExists([script.getHash()]), [true]);
    const transaction = new Batch(true).get("count").incr("count");
    assert.deepEqual(await client.exec(transaction, true), [String(i + 1), i + 2]);
  }

  assert.equal(await clients[0].publish("hello", "news"), clients.length);
  for (const client of clients) {
    assert.equal((await client.getPubSubMessage()).message, "hello");
  }
  process.exit(0);
}

process.exitCode = 1; // unless main gets to its end
main();

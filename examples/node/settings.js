// The client of all examples. Several addresses in EXAMPLE_ADDR mean a cluster.
const { Cluster, Redis } = require("ioredis");

const keep = 24 * 3600 * 1000;

function connect() {
  const urls = (process.env.EXAMPLE_ADDR || "127.0.0.1:6379").split(",").map((address) => `redis://${address}`);
  const login = { username: process.env.EXAMPLE_USER, password: process.env.EXAMPLE_PASSWORD };
  // With lazyConnect, a client that only queues use never connects, and lets the process end.
  if (urls.length > 1) return new Cluster(urls, { redisOptions: login, lazyConnect: true });
  return new Redis(urls[0], { ...login, lazyConnect: true });
}

// partitions returns the streams of "parcels". All programs must ask for the same number.
async function partitions() {
  const client = connect();
  return /** @type {string[]} */ (await client.call("XPARTITIONS", "parcels", 8).finally(() => client.disconnect()));
}

module.exports = { connect, keep, partitions };

// The tests in node_cluster_test.go run this file: cluster.js ROLE ADDRESS...
const { deepEqual } = require("node:assert/strict");
const { once } = require("node:events");
const { drain, Redis, streamd } = require("./scene");

const { Queue, UnavailableError } = streamd;
const [role, ...addresses] = process.argv.slice(2);

const roles = {
  /** The users of docs/security.md serve an ioredis Cluster, which checks CLUSTER INFO. */
  async users() {
    for (const username of ["producer", "worker"]) {
      const redisOptions = { username, password: `${username}s-password` };
      const oneTry = { clusterRetryStrategy: null, slotsRefreshTimeout: 60_000 };
      const cluster = new Redis.Cluster(addresses, { redisOptions, lazyConnect: true, ...oneTry });
      await cluster.connect();
      if (username === "producer") await cluster.xadd("orders:users", "*", "n", 1);
      else await drain(new Queue(cluster, "orders:users"), () => console.log("handled"));
      cluster.disconnect();
    }
  },

  /** The login and TLS of one seed, a follower, also serve the leader. */
  async seeds() {
    const [host, port] = addresses[0].split(":");
    const login = { username: "producer", password: "producers-password" };
    const add = (seed, redisOptions, n) =>
      new Queue(new Redis.Cluster([seed], { redisOptions, lazyConnect: true }), "orders:seeds").add({ n });
    await add(`rediss://producer:producers%2Dpassword@${host}:${port}`, undefined, 1);
    await add({ host, port, ...login, tls: {} }, undefined, 2);
    await add(`rediss://${host}:${port}`, login, 3);
    await add(`redis://:producers-password@${host}:${port}`, { username: "producer", tls: {} }, 4);
    await add(`rediss://producer@${host}:${port}`, login, 5);
    const seen = [];
    const cluster = new Redis.Cluster([`rediss://worker:workers-password@${host}:${port}`], { lazyConnect: true });
    await drain(new Queue(cluster, "orders:seeds"), (m) => seen.push(m.fields.n));
    deepEqual(seen, ["1", "2", "3", "4", "5"]);
  },

  /** Calls with a short deadline get away from a leader that the test freezes. */
  async frozen() {
    const queue = new Queue(new Redis.Cluster(addresses, { lazyConnect: true }), "orders");
    await queue.add({ n: 0 });
    console.log("connected");
    await once(process.stdin.resume(), "end");
    for (;;) {
      const calls = Array.from({ length: 20 }, (_, n) => queue.add({ n }, { timeout: 400, idempotencyKey: `k${n}` }));
      const errors = (await Promise.allSettled(calls)).flatMap((call) => ("reason" in call ? [call.reason] : []));
      if (!errors.length) return;
      for (const error of errors) if (!(error instanceof UnavailableError)) throw error;
    }
  },
};

roles[role]();

const { deepEqual, equal, match, notEqual, ok, rejects, throws } = require("node:assert/strict");
const { execFile } = require("node:child_process");
const { promisify } = require("node:util");
const { Proxy } = require("./proxy");
const { errorOf, lazy, Redis, scene, streamd, until } = require("./scene");

const { AddManyError, Queue, UnavailableError } = streamd;
const SHORT = { timeout: 100 };
const LONG = { timeout: 50_000 };

async function unavailable(call, mayExist, ending) {
  const error = await errorOf(call);
  ok(error instanceof UnavailableError, error);
  equal(error.mayExist, mayExist);
  ok(error.message.endsWith(ending), error.message);
  return /** @type {any} */ (error);
}

/** Returns a client that logs in, so that it waits for the server before it sends a command. */
const withLogin = (url) => lazy(url, { username: "default", password: "any" });

/** Returns a queue that has connected through a proxy, and added one message. */
async function connected(stream, options) {
  const proxy = await Proxy.start();
  const queue = new Queue(withLogin(proxy.url), stream, options);
  await queue.add({ n: 0 }, LONG);
  return { proxy, queue };
}

scene("deadline: a server that is down", async ({ stream }) => {
  const queue = new Queue(lazy(`${process.env.TEST_SOCKET}-none`), stream, { timeout: 1000 });
  const [error, many] = await Promise.all([
    unavailable(queue.add({ n: 1 }), false, "nothing was added"),
    errorOf(queue.addMany([{ n: 1 }])),
    unavailable(queue.addJSON(1, SHORT), false, "nothing was added"),
    unavailable(queue.cancel("1-1"), false, "nothing was done"),
    unavailable(queue.schedule("a", { n: 1 }, { every: 1000 }), false, "nothing was done"),
    unavailable(queue.unschedule("a"), false, "nothing was done"),
    unavailable(queue.status("1-1", "g"), false, "nothing was done"),
  ]);
  equal(error.cause.code, "ENOENT");
  ok(many instanceof AddManyError && many.cause instanceof UnavailableError);
  deepEqual([many.ids, many.mayExist], [[""], false]);
});

scene("deadline: a frozen server", async ({ stream }) => {
  const { proxy, queue } = await connected(stream, { timeout: 500 });
  proxy.freeze();
  const [many] = await Promise.all([
    errorOf(queue.addMany([{ n: 1 }])),
    unavailable(queue.add({ n: 1 }), true, "the job may have been added"),
    unavailable(queue.cancel("1-1"), true, "it may have been done"),
    unavailable(queue.status("1-1", "g"), false, "nothing was done"),
  ]);
  equal(many.mayExist, true);
  await until(() => !proxy.clients.size);
  await unavailable(queue.add({ n: 2 }, SHORT), false, "nothing was added"); // the new connection never gets ready
  await until(() => !proxy.clients.size);
});

scene("deadline: nothing is sent afterwards", async ({ stream }, ask) => {
  const proxy = await Proxy.start();
  const queue = new Queue(withLogin(proxy.url), stream);
  proxy.freeze();
  const patient = queue.add({ n: "patient" });
  await unavailable(queue.add({ n: "hasty" }, SHORT), false, "nothing was added");
  proxy.thaw();
  await patient;
  await until(() => !proxy.clients.size);
  ok(!proxy.received.includes("hasty"));
  equal(await ask("XLEN"), 1);
});

scene("deadline: other calls go on", async ({ stream }) => {
  const { proxy, queue } = await connected(stream);
  proxy.freeze();
  const patient = queue.add({ n: "patient" });
  await errorOf(queue.add({ n: "hasty" }, SHORT));
  proxy.intercept = () => undefined; // only the first connection stays frozen
  await queue.add({ n: "later" }, LONG);
  proxy.thaw();
  await patient;
  equal(proxy.received.match(/patient/g)?.length, 1);
  await until(() => proxy.clients.size === 1);
});

scene("deadline: each call has its own error", async ({ stream }) => {
  const { proxy, queue } = await connected(stream, { timeout: 1000 });
  proxy.freeze();
  const sent = unavailable(queue.add({ n: "sent" }), true, "the job may have been added");
  await until(() => proxy.received.includes("sent"));
  proxy.stop();
  await new Queue(lazy(proxy.url), stream).add({ n: 1 }, SHORT).catch(() => {});
  const unsent = await unavailable(queue.add({ n: "unsent" }), false, "nothing was added");
  notEqual(await sent, unsent);
  ok(!("mayExist" in unsent.cause));
});

scene("deadline: refusals", async ({ stream }) => {
  const { proxy, queue } = await connected(stream);
  const answer = (...replies) => {
    proxy.intercept = (request) => request.includes("XADD") && `-${replies.shift()} no\r\n`;
  };
  answer("TRYAGAIN", "OOM");
  await rejects(queue.add({ n: 1 }, LONG), { message: "OOM no" });
  answer("INDOUBT", "OOM");
  equal((await unavailable(queue.add({ n: 1 }, LONG), true, "the job may have been added")).cause.message, "OOM no");
  answer("INDOUBT", "OOM");
  await rejects(queue.add({ n: 1 }), { message: "OOM no" });
  answer("INDOUBT", "OOM");
  await rejects(queue.addMany([{ n: 1 }]), { message: "0 of 1 messages are confirmed: OOM no", mayExist: true });
  answer("OOM");
  await rejects(queue.addMany([{ n: 1 }]), { mayExist: false });
});

// ioredis 5.4 calls a connection ready before the server has answered AUTH and SELECT.
scene("deadline: a refused connection adds nothing", async ({ stream }, ask) => {
  const add = (options) => new Queue(lazy(process.env.TEST_SOCKET, options), stream).add({ n: 1 }, LONG);
  await rejects(add({ db: 99 }), { message: /out of range$/ });
  await rejects(add({ username: "nobody", password: "any" }), { name: "ReplyError", message: /^WRONGPASS/ });
  equal(await ask("XLEN"), 0);
});

scene("deadline: a silent node of a cluster", async ({ stream }) => {
  const [silent, leader] = [await Proxy.start(), await Proxy.start()];
  const slots = `*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$9\r\n127.0.0.1\r\n:${leader.port}\r\n`;
  const queue = new Queue(new Redis.Cluster([silent.url, leader.url], { lazyConnect: true }), stream);
  silent.freeze();
  leader.freeze();
  await unavailable(queue.add({ n: 1 }, SHORT), false, "nothing was added");
  await until(() => !silent.clients.size && !leader.clients.size);
  leader.intercept = (request) => request.includes("SLOTS") && slots;
  const again = new Queue(new Redis.Cluster([silent.url, leader.url], { lazyConnect: true }), stream);
  await again.add({ n: 1 }, { timeout: 4900 }); // before the silent connection counts as dead
  await until(() => !silent.clients.size);
});

scene("deadline: the process may end", async () => {
  const proxy = await Proxy.start();
  proxy.freeze();
  // The last timer keeps nothing alive, so it fires only if something else does.
  const program = `
    const { lazy, Redis, streamd } = require(${JSON.stringify(require.resolve("./scene"))});
    const clients = [lazy("${proxy.url}"), new Redis.Cluster(["${proxy.url}"], { lazyConnect: true })];
    Promise.allSettled(clients.map((client) => new streamd.Queue(client, "s").add({ n: 1 }, { timeout: 300 })))
      .then(() => setTimeout(() => console.log(process.getActiveResourcesInfo()), 3000).unref());`;
  equal((await promisify(execFile)(process.execPath, ["-e", program])).stdout, "");
});

scene("deadline: bad values", async (/** @type {any} */ queue, ask, client) => {
  throws(() => new Queue(client, "s", { timeout: 0 }), /timeout must be 1 or more/);
  throws(() => new Queue(client, "s", /** @type {any} */ ({ deadline: 1 })), /no option deadline/);
  await rejects(queue.add({ n: 1 }, { timeout: "2s" }), /timeout takes milliseconds/);
  await rejects(queue.cancel("1-1", 2000), /must be an object/);
  equal(await ask("EXISTS"), 0);
  match(await queue.add({ n: 1 }, { timeout: 2 ** 40 }), /^\d+-\d+$/);
});

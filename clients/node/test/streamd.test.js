// TestLibraries in tests/integration starts the servers, and runs this file, which loads the others.
const { deepEqual, equal, match, ok, rejects, throws } = require("node:assert/strict");
const { readdirSync, readFileSync } = require("node:fs");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { inspect } = require("node:util");
const { drain, lazy, logger, nothing, Redis, scene, streamd } = require("./scene");

for (const file of readdirSync(__dirname)) {
  if (file.endsWith(".test.js")) require(`./${file}`);
}

const { jsonFields, Later, Message, Queue } = streamd;
const { env } = process;

async function attempts(queue) {
  const seen = [];
  await drain(queue, (m) => seen.push(m.attempt));
  return seen;
}

scene("options", async (queue, ask) => {
  await drain(queue, nothing);
  equal(await queue.add({ n: 1 }, { unique: "a" }), await queue.add({ n: 2 }, { unique: "a" }));
  equal(await queue.add({ n: 3 }, { idempotencyKey: "k" }), await queue.add({ n: 4 }, { idempotencyKey: "k" }));
  const debounce = { name: "b", wait: 3600e3 };
  await queue.add({ n: 5 }, { debounce });
  const last = await queue.add({ n: 6 }, { debounce });
  deepEqual((await ask("XDELAYED")).map(([id]) => id), [last]);
  const trace = await ask("XTRACE", await queue.add({ n: 7 }, { ttl: 3_600_000.5 }));
  const times = Object.fromEntries(trace.map(([time, event]) => [event, time]));
  equal(times.expires - times.added, 3_600_001);
  deepEqual((await ask("XRANGE", "-", "+")).map(([, words]) => words[1]), ["1", "3", "7"]);
});

// The proxy takes a round trip for each command, so the counts are small.
scene("lost replies", async ({ stream }, ask, client) => {
  const queue = new Queue(lazy(`redis://${env.TEST_DOUBTFUL}`), stream);
  const messages = Array.from({ length: 110 }, (_, n) => ({ n })); // more than the tokens of a producer
  const ids = (await Promise.all([queue.addMany(messages), ...messages.map((m) => queue.add(m))])).flat();
  deepEqual(new Map(await ask("XRANGE", "-", "+")), new Map(ids.map((id, n) => [id, ["n", String(n % 110)]])));
  await ask("XGROUP CREATE", "g", 0, "VISIBILITY", "1h");
  await ask("XTRIM", "MAXLEN", 30);
  await drain(queue, (m) => m.setResult("results", m.fields), { concurrency: 20 });
  equal(await client.xlen("results"), 30);
});

scene("addMany to a full stream", async (queue, ask) => {
  await queue.add({ n: 0 });
  await ask("XCFGSET", "MAXLEN", 3, "OVERFLOW", "REJECT");
  const error = await queue.addMany(Array(150).fill({ n: 1 })).catch((thrown) => thrown);
  match(error.message, /2 of 150 .* is full/);
  deepEqual(error.ids.map(Boolean), [true, true, ...Array(148).fill(false)]);
});

scene("cancel", async (queue) => {
  equal(await queue.cancel("1-1"), false);
  equal(await queue.cancel(await queue.add({ n: 1 }, { delay: 3600e3 })), true);
  const [first, second] = await queue.addMany([{ n: 2 }, { n: 3 }]);
  const seen = [];
  await drain(queue, async () => seen.push(await queue.cancel(first), await queue.cancel(second)));
  deepEqual([...seen, await queue.cancel(first)], [false, true, false]);
});

scene("the ids of Django", async (queue) => {
  const entry = await queue.add({ n: 1 }, { delay: 3600e3 });
  const id = `${entry}@${queue.stream}`;
  equal((await queue.status(id, "g")).state, "delayed");
  equal((await queue.status(`${entry}@mail`, "g")).state, "unknown");
  equal(await queue.cancel(id), true);
});

scene("schedules", async (queue, ask) => {
  equal(await queue.unschedule("a"), false);
  const daily = await queue.schedule("a", { n: 1 }, { cron: "0 9 * * *", tz: "Asia/Tokyo", noOverlap: true });
  equal(daily.getUTCHours(), 0);
  match(String(await ask("XSCHEDULE GET", "a")), /OVERLAP,no/);
  equal((await queue.schedule("a", { n: 1 }, { every: 3600e3 })).getTime() % 3600e3, 0);
  deepEqual([await queue.unschedule("a"), await queue.unschedule("a")], [true, false]);
});

scene("bad input", async (/** @type {any} */ queue, ask) => {
  await rejects(queue.add(["a", 1]), /at least one field/);
  await rejects(queue.addMany([{ a: 1 }, { a: undefined }]), /not undefined: use addJSON/);
  await rejects(queue.addMany([{ a: 1 }], { unique: "a" }), /no option unique/);
  await rejects(queue.add({ a: 1 }, { delay: "1m" }), /delay takes milliseconds/);
  await rejects(queue.add({ a: 1 }, { ttl: -1 }), /ttl must be 0 or more/);
  await rejects(queue.add({ a: 1 }, { unique: "" }), /unique takes a string/);
  await rejects(queue.add({ a: 1 }, { debounce: { name: "a", wait: 1 }, delay: 1 }), /neither unique nor delay/);
  for (const value of [undefined, [NaN], { a: new Map() }]) await rejects(queue.addJSON(value), /cannot express/);
  await rejects(queue.schedule("a", { a: 1 }, { every: 1, tz: "UTC" }), /either every/);
  await rejects(queue.work("g", nothing, { slots: 1 }), /no option slots/);
  await rejects(queue.work("g", nothing, { concurrency: "8" }), /concurrency takes/);
  await rejects(queue.work("g", nothing, { keep: "1d" }), /keep takes/);
  await rejects(queue.work("g", nothing, { backoff: 5 }), /backoff takes a list/);
  await rejects(queue.work("g", nothing, { lowerPriority: [queue.stream] }), /a list of other streams/);
  throws(() => new Queue(queue.stream, "s"), /a client of ioredis/);
  throws(() => new Queue(lazy(env.TEST_SOCKET, { keyPrefix: "a:" }), "s"), /keyPrefix/);
  equal(await ask("EXISTS"), 0);
});

scene("TLS and database", async ({ stream }, ask, client) => {
  const url = `rediss://localhost:${env.TEST_TLS_PORT}/3`;
  await new Queue(lazy(url, { tls: { ca: readFileSync(String(env.TEST_CA)) } }), stream).add({ n: 1 });
  await rejects(drain(new Queue(lazy(url), stream), nothing), /certificate/);
  await rejects(new Queue(lazy(env.TEST_SOCKET, { db: 99 }), stream).add({ n: 1 }), /out of range/);
  equal(await ask("XLEN"), 0);
  await client.select(3);
  equal(await ask("XLEN"), 1);
});

scene("a warning after select", async (queue, ask, client) => {
  const warnings = [];
  const note = ({ code, message }) => code === "STREAMD_SELECT" && warnings.push(message);
  process.on("warning", note);
  for (const db of [0, 3, 3]) {
    await client.select(db);
    await queue.add({ n: 1 });
  }
  process.off("warning", note);
  match(warnings.join("\n"), /^the client has selected database 3, but its queues use database 0: .*$/);
  await client.select(0);
  equal(await ask("XLEN"), 3);
});

test("payloads", () => {
  const message = (...words) => new Message("s", "1-0", words);
  equal(message("data", "[1,2]").json(String), "1,2");
  deepEqual(Object.entries(message("__proto__", "a").fields), [["__proto__", "a"]]);
  throws(() => message("a", "1").json(), /^Permanent: the field data is missing/);
  throws(() => message("data", "{").json(), /^Permanent: the field data is not the expected JSON/);
  throws(() => message("data", "0").json((value) => ok(value, "too small")), /^Permanent: .*too small/);
});

scene("results and odd failures", async (queue, _, client) => {
  const handlers = [
    (m) => m.setResult("lists", jsonFields({ a: [1, { b: 2 }] })),
    (m) => m.setResult("lists", { a: [1, 2, 3] }),
    (m) => m.setResult("lists", { a: { b: 2 } }),
    () => Promise.reject(undefined),
    () => Promise.reject(new Later(1e15)),
    (m) => sleep(3600e3, null, { signal: m.signal }),
  ];
  await queue.addMany(handlers.map((_, n) => ({ n })));
  await drain(queue, (m) => handlers[m.fields.n](m), { attempts: 1, timeout: 50 });
  deepEqual((await client.xrange("lists", "-", "+")).map(([, words]) => words), [["data", '{"a":[1,{"b":2}]}']]);
  const letters = await client.xrange(`{${queue.stream}}:dead`, "-", "+");
  const errors = letters.map(([, words]) => words.at(-1).split("\n")[0]);
  match(errors.join("|"), /not \[Array\].*\|.*not \[Object\].*\|undefined\|.*DELAY.*\|the handler exceeded its timeout/);
});

scene("errors that stop a worker", async (queue, ask, client) => {
  async function* generator() {
    yield;
  }
  await queue.add({ n: 1 });
  await rejects(drain(queue, generator), /generator/);
  await rejects(drain(queue, () => generator()), /generator/);
  await client.set("text", 1);
  await rejects(drain(queue, (m) => m.setResult("text", m.fields)), /WRONGTYPE/);
  deepEqual(await attempts(queue), [1]);
  await queue.add({ n: 2 });
  await rejects(drain(queue, () => ask("DEL")), /deleted/);
  await ask("XGROUP CREATE", "g", 0, "MKSTREAM", "VISIBILITY", 0);
  await rejects(drain(queue, nothing), /VISIBILITY 0/);
  await rejects(drain(new Queue(lazy(env.TEST_REDIS), "s"), nothing), /need streamd/);
  await rejects(drain(new Queue(lazy(env.TEST_SOCKET, { username: "a", password: "b" }), "s"), nothing), /WRONGPASS/);
  equal(process.listenerCount("SIGTERM"), 0);
});

scene("keep", async (queue, ask) => {
  await drain(queue, nothing, { keep: 86_400_000 });
  match(String(await ask("XCFGGET")), /KEEP,1d/);
  await drain(queue, nothing, { keep: "forever" });
  match(String(await ask("XCFGGET")), /KEEP,forever/);
});

scene("batches", async (queue, _, client) => {
  await queue.addMany(Array(2000).fill({ n: 1 }));
  await client.config("RESETSTAT");
  await drain(queue, nothing, { concurrency: 50 });
  ok(Number(/xdelivery:calls=(\d+)/.exec(await client.info("commandstats"))?.[1]) < 1000);
});

scene("stop", async (queue) => {
  await queue.add({ n: 1 });
  const handle = (m) => Promise.race([worker.stop(), sleep(3600e3, null, { signal: m.signal })]);
  const worker = queue.start("g", handle, { stopTimeout: 0, logger });
  await worker.done;
  deepEqual(await attempts(queue), [1]);
  await new Queue(lazy(`${env.TEST_SOCKET}-none`), "s").start("g", nothing, { logger }).stop();
});

const keepsSecret = (want) => (error) => want.test(error.message) && !inspect(error, { depth: 9 }).includes("hush");

test("a password in the address", () => {
  for (const host of ["127.0.0.1:0,password=hush", "redis://ann:hush@127.0.0.1"]) {
    const nodes = [{ host, port: 0 }];
    for (const client of [
      lazy({ host }),
      lazy({ sentinels: nodes, name: "main" }),
      new Redis.Cluster(nodes, { lazyConnect: true }),
    ]) {
      throws(() => new Queue(client, "s"), keepsSecret(/has a password/));
    }
  }
});

test("a refused password", async () => {
  const queue = new Queue(lazy(String(env.TEST_SOCKET), { username: "nobody", password: "hush" }), "s");
  await rejects(queue.add({ n: 1 }), keepsSecret(/WRONGPASS/));
  await rejects(drain(queue, nothing), keepsSecret(/WRONGPASS/));
});

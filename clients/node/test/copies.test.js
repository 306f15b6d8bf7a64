// Keys and limits stay with a message that is moved or copied.
const { deepEqual, equal, rejects, throws } = require("node:assert/strict");
const { test } = require("node:test");
const { drain, scene, streamd } = require("./scene");

const { FakeClient, Job, Queue, router } = streamd;
const index = new Job("j").with({ debounce: { key: Number, wait: 3600e3 } });
const keys = (fake) => fake.added().map(({ unique }) => unique.replace("job:1:j:", "")).join("");
const seal = (m) => ({ ...m, job: "other", data: Buffer.from(`sealed ${m.data}`) });

const changing = (change) => async (addition, next) => {
  addition.messages = await change(addition.messages);
  return next();
};

async function throughMiddleware(change, job = index) {
  const fake = new FakeClient();
  await job.addMany(new Queue(fake, "s", { addMiddleware: [changing(change)] }), [1, 2, 2, 3]);
  return keys(fake);
}

test("copies: middleware reorders or rebuilds a batch", async () => {
  equal(await throughMiddleware((all) => all.reverse()), "3221");
  equal(await throughMiddleware((all) => all.map((m) => Object.assign(m, { trace: "t" })).reverse()), "3221");
  equal(await throughMiddleware((all) => [all[0], all[0], all[2], all[3]]), "1223");
  equal(await throughMiddleware((all) => all.map((m) => ({ body: JSON.stringify(m) }))), "1223");
});

test("copies: a repeated batch has the keys of its first attempt", async () => {
  const fake = new FakeClient();
  const sent = [];
  const twice = async (_, next) => {
    await next();
    sent.push(keys(fake));
    await next();
  };
  const sortAndSeal = [(all) => all.sort((a, b) => `${a.data}`.localeCompare(b.data)), (all) => all.map(seal)];
  await index.addMany(new Queue(fake, "s", { addMiddleware: [twice, ...sortAndSeal.map(changing)] }), [2, 1]);
  equal(keys(fake).slice(-2), sent[0]);
});

// A batch that 0.8.0 or other middleware has added in part must get the same keys again.
test("copies: keys that refuse a message stay in their places", async () => {
  for (const job of [new Job("j").with({ unique: Number }), index.with({ idempotencyKey: Number })]) {
    equal(await throughMiddleware((all) => all.reverse(), job), "1223");
  }
});

test("copies: middleware translates payloads into each other", async () => {
  const mirrored = (m) => ({ data: `${4 - Number(m.data)}` });
  equal(await throughMiddleware((all) => all.map((m) => ({ ...m, ...mirrored(m) }))), "1223");
  equal(await throughMiddleware((all) => all.map((m) => Object.assign(m, mirrored(m)))), "1223");
});

test("copies: middleware copies neighbours", async () => {
  for (const places of [[3, 0, 1, 2], [0, 0, 1, 2]]) {
    equal(await throughMiddleware((all) => places.map((from) => seal(all[from]))), "1223");
  }
});

test("copies: rebuilt data may equal that of another job", async () => {
  equal(await throughMiddleware((all) => all.map(({ job, data }) => ({ job, data: `${Number(data) + 1}` }))), "1223");
  equal(await throughMiddleware((all) => all.map(({ job }) => ({ job, data: "3" }))), "1223");
  const lastAsTemplate = (all) => all.map(({ job, data }, place) => ({ ...(place ? {} : all.at(-1)), job, data }));
  equal(await throughMiddleware(lastAsTemplate), "1223");
});

test("copies: middleware passes on a copy from an earlier call", async () => {
  const cache = new Map();
  const layer = (addition, next) => {
    for (const m of addition.messages) cache.set(m.data, cache.get(m.data) ?? { ...m, signature: "x" });
    addition.messages = addition.messages.map((m) => cache.get(m.data));
    return next();
  };
  const fake = new FakeClient();
  const queue = new Queue(fake, "s", { addMiddleware: [layer] });
  for (const batch of [[1, 2], [2, 1], [2], [3, 1]]) await index.addMany(queue, batch);
  deepEqual(fake.added().map(({ fields, unique }) => unique === `job:1:j:${fields.data}`), Array(7).fill(true));
});

test("copies: middleware passes on something that is no message", async () => {
  await rejects(throughMiddleware((all) => all.map((m) => Object.entries(m).flat())), /needs an object/);
});

test("copies: middleware mirrors a batch without its keys", async () => {
  const audit = new FakeClient();
  equal(await throughMiddleware((all) => new Queue(audit, "audit").addMany(all).then(() => all)), "1223");
  equal(keys(audit), "");
});

test("copies: an override of addMany cannot lose keys", async () => {
  class Sealing extends Queue {
    addMany(messages, options) {
      return super.addMany(messages.map((m) => ({ body: JSON.stringify(m) })).reverse(), options);
    }
  }
  const fake = new FakeClient();
  await index.addMany(new Sealing(fake, "s"), [1, 2, 3]);
  equal(fake.added().map(({ fields }) => fields.data).join(""), "123");
  equal(keys(fake), "123");
});

scene("copies: limits", async (queue) => {
  const job = new Job("j").with({ attempts: 1 });
  const copiers = [(m) => ({ ...m }), (m) => ({ ...m, name: m.name }), (m) => Object.create(m)];
  await job.addMany(queue, copiers.keys());
  const seen = [];
  const handler = router(job.handle((_, n) => seen.push(n) && Promise.reject(new Error("no bank"))));
  await drain(queue, (m) => handler(copiers[m.json()](m)), { attempts: 2, backoff: [0] });
  deepEqual(seen, [0, 1, 2]);
});

scene("copies: a job keeps the options of its constructor", async (queue) => {
  const job = new Job("j", undefined, { idempotencyKey: Number, attempts: 1 });
  equal(await job.add(queue, 7), await job.with({ timeout: 1 }).add(queue, 7));
  const seen = [];
  await drain(queue, router(job.handle((m) => seen.push(m.lastAttempt))));
  deepEqual(seen, [true]);
  throws(() => new Job("j", undefined, Object({ key: Number })), /no option key/);
});

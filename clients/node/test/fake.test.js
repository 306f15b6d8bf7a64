const { deepEqual, equal, match, rejects, throws } = require("node:assert/strict");
const { test } = require("node:test");
const { nothing, streamd } = require("./scene");

const { FakeClient, Job, Later, Queue, router } = streamd;

test("fake: it records", async () => {
  const fake = new FakeClient();
  const tag = (addition, next) => Object.assign(addition.messages[0], { tenant: "*" }) && next();
  const queue = new Queue(fake, "orders", { timeout: 2000, addMiddleware: [tag] });
  const id = await new Job("bill").add(queue, 1, { debounce: { name: "*", wait: 5 }, ttl: 7 });
  const [other] = await new Queue(fake, "mail").addMany([{ n: 1 }]);
  deepEqual(fake.added(), [
    { stream: "orders", id, fields: { data: "1", job: "bill", tenant: "*" }, delay: 5, ttl: 7, unique: "*" },
    { stream: "mail", id: other, fields: { n: "1" }, delay: 0, ttl: 0, unique: "" },
  ]);
  equal((await queue.status(id, "g")).state, "delayed");
  equal((await queue.status(other, "g")).state, "unknown");
  deepEqual([await queue.cancel(other), await queue.cancel(id), await queue.cancel(id)], [false, true, false]);
  deepEqual(fake.added("orders"), []);

  await queue.schedule("a", { n: 1 }, { every: 1 });
  await queue.schedule("a", { n: 2 }, { cron: "* * * * *", tz: "UTC", noOverlap: true });
  deepEqual(fake.schedules("orders"), [{ stream: "orders", name: "a", fields: { n: "2" } }]);
  await fake.run((m) => equal(m.fields.n, "2"), fake.schedules()[0]);
  deepEqual([await queue.unschedule("a"), await queue.unschedule("a"), fake.schedules()], [true, false, []]);
  await rejects(queue.work("g", nothing), /run\(handler, added\)/);
});

test("fake: it runs a handler", async () => {
  const fake = new FakeClient();
  const queue = new Queue(fake, "orders");
  const bytes = Buffer.from([255]);
  const id = await queue.add({ job: "bill", data: "1", bytes });
  const [added] = fake.added();
  const state = async () => (await queue.status(id, "any")).state;
  const fail = (m) => {
    m.setResult("invoices", { n: 0 });
    throw new Error("no bank");
  };
  equal(await state(), "waiting");
  await rejects(fake.run(() => Promise.reject(new Later(1)), added), Later);
  equal(await state(), "retrying");
  await rejects(fake.run(fail, added, { attempt: 3, lastAttempt: true }), /no bank/);
  const status = await queue.status(id, "any");
  deepEqual([status.state, status.attempts], ["dead", 3]);
  match(status.error, /^Error: no bank/);

  const seen = [];
  const route = new Job("bill").handle((m, n) => m.setResult("invoices", { n: Number(n) }));
  await fake.run(router(route), added, { middleware: [(m, next) => seen.push(m.raw("bytes")) && next()] });
  deepEqual([await state(), seen, fake.added("invoices").map(({ fields }) => fields)], ["done", [bytes], [{ n: "1" }]]);
  await rejects(fake.run(/** @type {any} */ (route), added), /router\(route\)/);
  await rejects(fake.run(nothing, fake.added("none")[0]), /an element of added/);
});

test("fake: mocks are refused", () => {
  const mock = /** @type {any} */ ({ callBuffer: nothing, on: nothing, options: { path: "/nonexistent" } });
  throws(() => new Queue(mock, "s"), /FakeClient/);
});

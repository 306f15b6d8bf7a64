const { deepEqual, equal, notEqual, rejects, throws } = require("node:assert/strict");
const { test } = require("node:test");
const { drain, nothing, scene, streamd } = require("./scene");

const { FakeClient, Job, Queue } = streamd;
const key = (order) => order.n;

for (const [kind, value] of Object.entries({ idempotencyKey: key, unique: key, debounce: { key, wait: 3600e3 } })) {
  scene(`keys: ${kind} counts within a name`, async (queue, ask) => {
    await drain(queue, nothing);
    for (const name of ["bill", "mail"]) {
      const job = new Job(name).with({ [kind]: value });
      await job.add(queue, { n: 7 });
      await job.addMany(queue, [{ n: "7" }, { n: 8 }, { n: 8 }]);
    }
    equal((await ask("XLEN")) + (await ask("XDELAYED")).length, 4);
  });
}

scene("keys: addMany", async ({ stream }, ask, client) => {
  const sizes = [];
  const queue = new Queue(client, stream, { addMiddleware: [({ messages }, next) => sizes.push(messages.length) && next()] });
  const bill = new Job("bill").with({ idempotencyKey: key });
  for (const n of ["", undefined, null, true, 1.5, 2 ** 53, {}]) {
    await rejects(bill.addMany(queue, [{ n: 1 }, { n }]), /^TypeError: idempotencyKey of the job "bill" must return/);
  }
  await rejects(bill.add(queue, undefined), /cannot read undefined/);
  equal(await ask("EXISTS"), 0);
  const ids = await bill.addMany(queue, Array.from({ length: 250 }, (_, n) => ({ n })));
  deepEqual([new Set(ids).size, sizes], [250, [250]]);
  equal(await queue.add({ n: 1 }, { idempotencyKey: "job:4:bill:207" }), ids[207]);
  equal(await bill.add(queue, { n: 7 }, { idempotencyKey: "" }), ids[7]);
  notEqual(await bill.add(queue, { n: 7 }, { idempotencyKey: "mine" }), ids[7]);
});

test("keys: their spelling, and the options of a call", async () => {
  const fake = new FakeClient();
  const queue = new Queue(fake, "orders");
  const plain = new Job("grüße");
  const job = plain.with({ debounce: { key, wait: 5 } }).with({ attempts: 1 });
  const order = { n: 7 };
  const adding = job.add(queue, order);
  order.n = 8;
  await adding;
  await job.add(queue, {}, { unique: "mine" });
  await plain.add(queue, order);
  deepEqual(fake.added().map(({ unique, delay }) => [unique, delay]), [["job:7:grüße:7", 5], ["mine", 0], ["", 0]]);
  await rejects(job.add(queue, order, { delay: 1 }), /neither unique nor delay/);
});

test("keys: slips in a definition", () => {
  const job = /** @type {any} */ (new Job("bill"));
  throws(() => job.with({ unique: "n" }), /unique of a job takes a function/);
  throws(() => job.with({ debounce: key }), /debounce.key of a job takes a function/);
  throws(() => job.with({ debounce: { key, wait: 0 } }), /debounce.wait must be 1 or more/);
  throws(() => job.with({ unique: key }).with({ debounce: { key, wait: 1 } }), /either unique or debounce/);
  throws(() => job.with({ key }), /no option key/);
});

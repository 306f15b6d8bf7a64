const { deepEqual, equal, match, rejects, throws } = require("node:assert/strict");
const { test } = require("node:test");
const { drain, letters, nothing, scene, streamd } = require("./scene");

const { Job, Message, Queue, router } = streamd;

/**
 * Turns a text into a Date.
 * @type {import("streamd").StandardSchema<{ at: string | Date }, Date>}
 */
const dated = {
  "~standard": {
    version: 1,
    validate(/** @type {any} */ value) {
      if (typeof value.at === "string") return { value: new Date(value.at) };
      return { issues: [{ message: "is no text", path: [{ key: "at" }] }] };
    },
  },
};
/** @type {typeof dated} */
const slowlyDated = { "~standard": { version: 1, validate: async (value) => dated["~standard"].validate(value) } };

/** @type {import("streamd").Job<{ cents: number }>} */
const bill = new Job("bill");

scene("jobs: one worker serves many names", async ({ stream }, ask, client) => {
  /** @type {import("streamd").Queue<{ other: string }>} */
  const queue = new Queue(client, stream);
  const remind = new Job("remind", slowlyDated);
  await bill.add(queue, { cents: 1 });
  await bill.addMany(queue, new Set([{ cents: 2 }, { cents: 3 }]));
  await remind.add(queue, { at: new Date(4) });
  await bill.schedule(queue, "nightly", { cents: 5 }, { cron: "0 0 1 1 *" });
  deepEqual((await ask("XRANGE", "-", "+"))[0][1], ["data", '{"cents":1}', "job", "bill"]);
  match(String(await ask("XSCHEDULE GET", "nightly")), /data,{"cents":5},job,bill/);
  const seen = [];
  const handler = router(
    bill.handle((m, order) => seen.push(`${m.name} ${order.cents}`)),
    remind.handle((m, at) => seen.push(`${m.name} ${at.getTime()}`)),
  );
  await queue.work("g", handler, { untilEmpty: true, logger: { info: nothing, warn: nothing, error: nothing } });
  deepEqual(seen, ["bill 1", "bill 2", "bill 3", "remind 4"]);
});

scene("jobs: unknown names are retried, and bad payloads are not", async (queue, _, client) => {
  await queue.addMany([{ job: "new" }, { data: "1" }, { job: "remind", data: "{}" }, { job: "bill", data: "{" }]);
  const handler = router(bill.handle(nothing), new Job("remind", dated).handle(nothing));
  const seen = [];
  const note = (m) => {
    seen.push(m.name);
    return handler(m);
  };
  await drain(queue, note, { attempts: 2, backoff: [0] });
  deepEqual(seen.sort(), ["", "", "bill", "new", "new", "remind"]);
  const texts = (await letters(client, queue.stream)).map((text) => text.split("\n")[0]).sort().join("|");
  match(texts, /^Error: no handler for the job "new"\|Error: the message has no field job\|Permanent/);
  match(texts, /not the expected JSON: at: is no text/);
});

test("jobs: a payload must come back as it was", async () => {
  const job = new Job("j");
  class Order {}
  const objects = [new Date(), new Map(), new Order(), Buffer.from("a"), /a/];
  for (const bad of [...objects, NaN, 1n, nothing, [undefined], Array(1)]) {
    await rejects(job.encode(bad), /the job "j" cannot read .* back from JSON: .* a schema/);
    await rejects(job.encode({ a: [{ b: bad }] }), /the job "j" cannot read .* at "/);
  }
  await rejects(job.encode({ due: new Date() }), /a Date at "due"/);
  await rejects(job.encode({ toJSON: () => 1 }), /cannot read/);
  await rejects(job.encode(undefined), /cannot read undefined/);
  const plain = { a: [1, null, "ü", true], b: Object.create(null), c: undefined };
  deepEqual(await job.decode(await job.encode(plain)), { a: plain.a, b: {} });
});

for (const [name, schema] of Object.entries({ dated, slowlyDated })) {
  scene(`jobs: the schema ${name}`, async (queue, ask) => {
    const job = new Job("j", schema);
    deepEqual(await job.encode({ at: "2001" }), { job: "j", data: '{"at":"2001"}' });
    // @ts-expect-error: the schema gives the type of the payload
    await rejects(job.addMany(queue, [{ at: "2001" }, { at: 1 }]), /^TypeError: the job "j" refuses .*at: is no text/);
    equal(await ask("EXISTS"), 0);
    equal((await new Message("s", "1-0", ["data", '{"at":"2001"}']).json(schema)).getUTCFullYear(), 2001);
    await rejects(async () => new Message("s", "1-0", ["data", "{}"]).json(schema), /^Permanent: .*at: is no text/);
    await rejects(job.decode({ data: "null" }), TypeError); // a validator that throws is tried again
  });
}

scene("jobs: slips", async (queue) => {
  const route = /** @type {any} */ (bill.handle(nothing));
  const slip = /** @type {any} */ (bill);
  throws(() => new Job(""), /name of a job/);
  throws(() => new Job("j", slip), /Standard Schema/);
  throws(() => router(), /at least one route/);
  throws(() => router(route, route), /"bill" has two routes/);
  throws(() => router(slip), /takes routes/);
  throws(() => bill.handle(route), /pass router\(route\)/);
  throws(() => bill.handle(function* () {}), /generator/);
  throws(() => queue.start("g", route), /pass router\(route\)/);
  await rejects(slip.add({ cents: 1 }), /must be a Queue/);
  await rejects(slip.addMany(queue, { cents: 1 }), /a list of payloads/);
});

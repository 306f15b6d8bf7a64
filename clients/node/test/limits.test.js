const { deepEqual, equal, match, ok, rejects, throws } = require("node:assert/strict");
const { once } = require("node:events");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { drain, letters, logger, scene, streamd, until } = require("./scene");

const { FakeClient, Job, Later, Queue, router } = streamd;
const fail = () => Promise.reject(new Error("no bank"));

scene("limits: attempts and backoff", async (queue, _, client) => {
  const jobs = [2, 9].map((attempts) => new Job(`j${attempts}`).with({ attempts, backoff: [0] }));
  for (const job of jobs) await job.add(queue, {});
  const seen = { j2: [], j9: [] };
  const handle = (m) => {
    const error = seen[m.name].length === 1 ? new Later(1) : new Error("no bank");
    seen[m.name].push(`${m.attempt} ${m.lastAttempt} ${m.outcome(error)}`);
    throw error;
  };
  const handler = router(...jobs.map((job) => job.handle(handle)));
  const lines = [];
  const note = (line) => lines.push(line);
  await drain(queue, (m) => handler(m), { attempts: 3, backoff: [3600e3], logger: { ...logger, warn: note, error: note } });
  deepEqual(seen.j2, ["1 false failed", "2 true postponed", "2 true dead"]);
  deepEqual(seen.j9, ["1 false failed", "2 false postponed", "2 false failed", "3 true dead"]);
  equal((await letters(client, queue.stream)).length, 2);
  equal(lines.filter((line) => line.startsWith("message is dead")).length, 2);
  const warnings = lines.filter((line) => line.startsWith("the job wants more attempts than its group allows"));
  match(warnings.join("\n"), /^.* job=j9 attempts=9 limit=3 fix="XGROUP CFGSET '.*' g MAXDELIVER 9"$/);
});

scene("limits: a longer timeout", async (queue) => {
  const slow = new Job("slow").with({ timeout: 3600e3 });
  const plain = new Job("plain");
  for (const job of [slow, plain]) await job.add(queue, {});
  const events = new EventTarget();
  let spared = false;
  const handler = router(
    slow.handle((m) => once(events, "timeout").then(() => (spared = !m.signal.aborted))),
    plain.handle((m) => once(m.signal, "abort").then(() => events.dispatchEvent(new Event("timeout")))),
  );
  await drain(queue, handler, { concurrency: 2, timeout: 1 });
  ok(spared);
});

scene("limits: a stuck handler dies at its job's timeout and last attempt", async (queue, _, client) => {
  const job = new Job("stuck").with({ timeout: 1, attempts: 1 });
  await job.add(queue, {});
  await rejects(drain(queue, router(job.handle(() => new Promise(() => {}))), { maxStuck: 0 }), /too many stuck/);
  deepEqual(await letters(client, queue.stream), ["the handler ignores its timeout"]);
});

test("limits: the fake counts attempts", async () => {
  const fake = new FakeClient();
  const queue = new Queue(fake, "orders");
  const job = new Job("bill").with({ attempts: 2 });
  const id = await job.add(queue, {});
  for (const [i, state] of ["retrying", "dead", "dead"].entries()) {
    await rejects(fake.run(router(job.handle(fail)), fake.added()[0], { attempt: i + 1 }), /no bank/);
    equal((await queue.status(id, "g")).state, state);
  }
});

test("limits: slips in a definition", () => {
  const job = new Job("bill");
  throws(() => job.with({ attempts: 0 }), /attempts takes a whole number from 1/);
  throws(() => job.with({ backoff: [] }), /backoff takes a list/);
  throws(() => job.with({ timeout: 0 }), /timeout must be 1 or more/);
});

scene("limits: a long job without a timeout is logged once", async (queue) => {
  const jobs = [new Job("hung"), new Job("limited").with({ timeout: 3600e3 })];
  for (const job of jobs) await job.add(queue, {});
  const now = performance.now.bind(performance);
  const lines = [];
  let running = 0;
  const handle = async () => {
    running++;
    if (running === jobs.length) performance.now = () => now() + 900e3;
    while (running < jobs.length) await sleep(5);
    await until(() => lines.length);
    await sleep(200);
  };
  const warn = (line) => line.startsWith("job has run for 15 minutes") && lines.push(line);
  const handler = router(...jobs.map((job) => job.handle(handle)));
  try {
    await drain(queue, handler, { concurrency: 2, logger: { ...logger, warn } });
  } finally {
    Reflect.deleteProperty(performance, "now"); // uncovers the method of its class
  }
  match(lines.join("\n"), /^.* job=hung$/);
});

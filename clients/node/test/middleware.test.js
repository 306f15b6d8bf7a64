const { deepEqual, equal, match, rejects, throws } = require("node:assert/strict");
const { AsyncLocalStorage } = require("node:async_hooks");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { drain, letters, logger, nothing, scene, streamd } = require("./scene");

const { Job, Later, Permanent, Queue } = streamd;

/** Each of these starts `next`, and does not wait for it. */
const FORGETFUL = [
  (_, next) => void next(),
  (_, next) => void next().then(nothing).finally(nothing),
  async (_, next) => {
    next();
    await nextTurn();
  },
];

scene("middleware: around adding", async ({ stream }, ask, client) => {
  const storage = new AsyncLocalStorage();
  const seen = [];
  const addMiddleware = ["outer", "inner"].map((name) => async (addition, next) => {
    for (const fields of addition.messages) fields.via = `${fields.via ?? storage.getStore()} ${name}`;
    seen.push(`${name} ${addition.stream === stream} ${(await next()).length}`);
  });
  const queue = new Queue(client, stream, { addMiddleware });
  const fields = Object.freeze({ n: 1 });
  const ids = await storage.run("caller", async () => [
    await queue.add(fields),
    await queue.addJSON(1),
    ...(await new Job("j").addMany(queue, Array(150).fill(1))),
  ]);
  await queue.schedule("a", fields, { cron: "0 0 1 1 *" });
  deepEqual(seen, [1, 1, 150].flatMap((n) => [`inner true ${n}`, `outer true ${n}`]));
  const entries = await ask("XRANGE", "-", "+");
  deepEqual(entries.map(([id, words]) => [id, words.at(-1)]), ids.map((id) => [id, "caller outer inner"]));
});

scene("middleware: slips around adding", async ({ stream }, _, client) => {
  const add = (layer, key = stream) => new Queue(client, key, { addMiddleware: [layer] }).add({ n: 1 });
  await client.set("no stream", 1);
  for (const layer of [...FORGETFUL, (_, next) => next().catch(nothing)]) {
    match(await add(layer), /^\d+-\d+$/);
    await rejects(add(layer, "no stream"), /WRONGTYPE/);
  }
  await rejects(add((_, next) => next().catch(() => Promise.reject(new Error("mine"))), "no stream"), /mine/);
  await rejects(add(nothing), /without calling next/);
  await rejects(add(({ messages }, next) => messages.pop() && next()), /not their number/);
  await rejects(add(({ messages }, next) => Object.assign(messages[0], { a: null }) && next()), /the field a takes/);
  throws(() => new Queue(client, stream, { addMiddleware: /** @type {any} */ (nothing) }), /a list of functions/);
});

scene("middleware: outcomes", async (queue, _, client) => {
  const runs = [new Later(1), new Error("a"), undefined, new Permanent("b")];
  await queue.add({ n: 1 });
  const seen = [];
  const observe = async (m, next) => {
    const error = await next().then(nothing, (thrown) => thrown);
    seen.push(`${m.attempt} ${m.lastAttempt} ${m.outcome(error)}`);
    if (error) throw error;
  };
  const options = { attempts: 2, backoff: [0], middleware: [observe] };
  const handle = () => Promise.reject(runs.shift());
  await drain(queue, handle, options);
  await queue.add({ n: 2 });
  await drain(queue, handle, options);
  await queue.add({ n: 3 });
  await drain(queue, nothing, options);
  deepEqual(seen, ["1 false postponed", "1 false failed", "2 true dead", "1 false dead", "1 false done"]);
  equal((await letters(client, queue.stream)).length, 2);

  await queue.add({ n: 4 });
  const wait = (m) => new Promise((_, reject) => {
    m.signal.onabort = reject;
    worker.stop();
  });
  const worker = queue.start("g", wait, { ...options, stopTimeout: 0, logger });
  await worker.done;
  equal(seen.at(-1), "1 false postponed");
});

scene("middleware: errors and slips around a handler", async (queue, _, client) => {
  const fail = () => {
    throw new Error("handler");
  };
  const failLater = () => nextTurn().then(nextTurn).then(fail);
  const tries = [fail];
  const cases = [
    ...FORGETFUL.flatMap((layer) => [[layer, fail], [layer, failLater]]),
    [(_, next) => next().catch(() => Promise.reject(new Error("replaced"))), fail],
    [(_, next) => next().catch(nothing), fail],
    [(_, next) => next().catch(next), () => tries.shift()?.()],
    [(_, next) => void setImmediate(next), () => queue.add({ n: "never" })],
  ];
  await queue.addMany(cases.map((_, n) => ({ n })));
  const middleware = [(_, next) => next(), (m, next) => cases[m.fields.n][0](m, next)];
  await drain(queue, (m) => cases[m.fields.n][1](m, undefined), { attempts: 1, middleware });
  deepEqual((await letters(client, queue.stream)).map((text) => text.split("\n")[0]), [
    ...Array(6).fill("Error: handler"),
    "Error: replaced",
    "Error: a middleware has ended without calling next()",
  ]);
  await rejects(drain(queue, nothing, { middleware: [function* () {}] }), /middleware takes a list of functions/);
});

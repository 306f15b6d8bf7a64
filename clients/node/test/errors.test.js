const { deepEqual, equal, match, ok } = require("node:assert/strict");
const { AsyncLocalStorage } = require("node:async_hooks");
const { inspect } = require("node:util");
const { drain, letters, logger, scene, streamd } = require("./scene");

const { Later, Permanent } = streamd;

/** Returns the texts of the dead letters that these errors make. */
async function textsOf(queue, client, errors) {
  await queue.addMany(errors.map((_, n) => ({ n })));
  await drain(queue, (m) => Promise.reject(errors[m.fields.n]), { attempts: 1 });
  return letters(client, queue.stream);
}

scene("errors: messages and causes come before stacks", async (queue, _, client) => {
  const bare = Object.assign(new TypeError("no such column"), { stack: "Error\n    at query (db.js:1:1)" });
  const circle = new Error("round");
  circle.cause = circle;
  const texts = await textsOf(queue, client, [
    bare,
    new Error("a", { cause: new RangeError("b", { cause: "c" }) }),
    new Error("ü".repeat(5000), { cause: new Error("the reason") }),
    new AggregateError([new Error("x"), new Error("y", { cause: bare })], "both"),
    circle,
    { message: "plain", password: "hush" },
  ]);
  match(texts[0], /^TypeError: no such column\n[^]*db\.js/);
  match(texts[1], /^Error: a\ncaused by RangeError: b\ncaused by 'c'\n[^]*errors\.test\.js/);
  match(texts[2], /^Error: ü+\ncaused by Error: the reason\n/);
  match(texts[3], /^AggregateError: both\nincluding Error: x\nincluding Error: y\ncaused by TypeError: no such column/);
  equal(texts[4].match(/round/g).length, 1);
  equal(texts[5], "Error: plain");
});

scene("errors: groups", async (queue) => {
  const group = (...errors) => new AggregateError(errors);
  const errors = {
    permanent: group(new Permanent("a"), group(new Permanent("b"))),
    later: group(new Later(1), new Later(2)),
    mixed: group(new Permanent("a"), new Error("b")),
    empty: group(),
    cause: new Error("a", { cause: new Permanent("b") }),
  };
  const seen = {};
  await queue.addMany(Object.keys(errors).map((kind) => ({ kind })));
  const handle = ({ fields: { kind }, attempt }) => {
    seen[kind] = [...(seen[kind] ?? []), attempt];
    if (seen[kind].length === 1) throw errors[kind];
  };
  await drain(queue, handle, { backoff: [0] });
  deepEqual(seen, { permanent: [1], later: [1, 1], mixed: [1, 2], empty: [1, 2], cause: [1, 2] });
});

scene("errors: a death is logged once, without secrets", async (queue) => {
  const cause = Object.assign(new Error("401"), { config: { password: "hush" } });
  const thrown = {
    bill: Object.assign(new RangeError("no bank", { cause }), { request: "hush" }),
    mail: new Permanent("no address"),
    wait: new Later(1e15), // the server refuses this delay, and the attempt fails
  };
  await queue.addMany(Object.keys(thrown).map((job) => ({ job })));
  const deaths = {};
  const warnings = [];
  const error = (line, copy) => (deaths[line.match(/job=(\w+)/)[1]] ??= []).push({ line, copy });
  const options = { attempts: 2, backoff: [0], logger: { ...logger, warn: (line) => warnings.push(line), error } };
  await drain(queue, (m) => Promise.reject(thrown[m.fields.job]), options);
  deepEqual(Object.keys(thrown).map((job) => deaths[job]?.length), [1, 1, 1]);
  const [{ line, copy }] = deaths.bill;
  match(line, /^message is dead .* attempt=2 job=bill error="RangeError: no bank"$/);
  ok(copy instanceof Error);
  deepEqual([copy.name, copy.stack, Object(copy.cause).message], ["RangeError", thrown.bill.stack, "401"]);
  ok(!inspect(copy, { depth: 9, showHidden: true }).includes("hush"));
  equal(warnings.filter((line) => /^message failed .* job=bill/.test(line)).length, 2);
});

scene("errors: a stuck handler dies in its own context", async (queue, ask) => {
  await ask("XGROUP CREATE", "g", 0, "MKSTREAM", "VISIBILITY", "1h", "MAXDELIVER", 1);
  const id = await queue.add({ n: 1 });
  const storage = new AsyncLocalStorage();
  const contexts = {};
  const worker = queue.start("g", () => new Promise(() => {}), {
    timeout: 1,
    maxStuck: 0,
    middleware: [(m, next) => storage.run(m.id, next)],
    logger: { ...logger, error: (line) => (contexts[line.split(" stream=")[0]] = storage.getStore()) },
  });
  await worker.done.catch(() => {});
  equal(contexts["message is dead"], id);
});

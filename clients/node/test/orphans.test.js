const { deepEqual, equal, match, ok } = require("node:assert/strict");
const { Proxy } = require("./proxy");
const { drain, lazy, logger, nothing, scene, streamd, until } = require("./scene");

/** Returns a queue that loses the first reply with the word "orphan", and a logger with its lines. */
async function lossy(stream, onLoss = nothing) {
  const proxy = await Proxy.start();
  proxy.loses = (reply) => {
    if (!reply.includes("orphan\r\n")) return false;
    proxy.loses = () => false;
    onLoss();
    return true;
  };
  const lines = [];
  const note = (line) => lines.push(line);
  return { proxy, lines, far: new streamd.Queue(lazy(proxy.url), stream), logger: { ...logger, info: note, warn: note } };
}

async function attempts(queue, options) {
  const seen = [];
  await drain(queue, (m) => seen.push(m.attempt), options);
  return seen;
}

scene("orphans: they run, uncounted", async (queue) => {
  const { far, lines, logger } = await lossy(queue.stream);
  await queue.addMany(Array(1001).fill({ kind: "orphan" }));
  deepEqual(await attempts(far, { attempts: 1, concurrency: 1001, logger }), Array(1001).fill(1));
  match(lines.join("\n"), /^gave back messages whose reply was lost .* count=1001$/m);
});

scene("orphans: a second search, which spares running jobs and retries", async (queue, ask) => {
  const { far, proxy, logger } = await lossy(queue.stream);
  await ask("XGROUP CREATE", "g", 0, "MKSTREAM", "VISIBILITY", "1h", "BACKOFF", "1h");
  const [, retry] = await queue.addMany([{ kind: "slow" }, { kind: "retry" }]);
  const seen = [];
  const handle = async ({ fields, attempt }) => {
    const { kind } = fields;
    seen.push(`${kind} ${attempt}`);
    if (kind === "retry") throw new Error("no bank");
    if (kind === "slow") await until(() => seen.length > 2);
  };
  const worker = far.start("g", handle, { concurrency: 4, logger });
  await until(async () => (await queue.status(retry, "g")).state === "retrying");
  ok(!/xpending/i.test(proxy.received));
  // The first search finds nothing, as if the broken read got its message later.
  proxy.intercept = (request) => {
    if (!/xpending/i.test(request)) return;
    proxy.thaw();
    return "*0\r\n";
  };
  await queue.add({ kind: "orphan" });
  await until(() => seen.length > 2).finally(() => worker.stop());
  deepEqual(seen, ["slow 1", "retry 1", "orphan 1"]);
  equal((await queue.status(retry, "g")).state, "retrying");
});

scene("orphans: a stop gives them back", async (queue) => {
  const { far, logger } = await lossy(queue.stream, () => void worker.stop());
  await queue.add({ kind: "orphan" });
  const worker = far.start("g", nothing, { attempts: 1, logger });
  await worker.done;
  deepEqual(await attempts(queue), [1]);
});

const REPLIES = { "no permission": "-NOPERM no\r\n", "an old server": "-ERR syntax error\r\n" };
for (const [name, reply] of Object.entries(REPLIES)) {
  scene(`orphans: ${name}`, async (queue) => {
    const { far, proxy, lines, logger } = await lossy(queue.stream);
    proxy.intercept = (request) => /xpending/i.test(request) && reply;
    await queue.addMany([{ kind: "orphan" }, { kind: "next" }]);
    const worker = far.start("g", () => void worker.stop(), { logger });
    await worker.done;
    equal(lines.filter((line) => line.startsWith("cannot look for")).length, 1);
    ok(!proxy.received.includes("SILENT"));
  });
}

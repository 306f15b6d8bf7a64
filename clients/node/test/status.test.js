const { deepEqual, equal, match, ok, rejects, throws } = require("node:assert/strict");
const { Proxy } = require("./proxy");
const { lazy, logger, nothing, scene, streamd, until } = require("./scene");

const { Probe, Queue } = streamd;

for (const trace of ["0", "1h"]) {
  scene(`status with TRACE ${trace}`, async (queue, ask, client) => {
    const { stream } = queue;
    const state = async (id, group = "g") => (await queue.status(id, group)).state;
    const read = () => client.call("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", stream, ">");
    const fail = (id, mode) => ask("XNACK", "g", mode, "IDS", 1, id, "ERROR", "no bank");
    deepEqual(await queue.status("1-1", "g"), { state: "unknown", attempts: 0, due: undefined, error: "" });
    await ask("XGROUP CREATE", "g", 0, "MKSTREAM", "RETRY", "yes", "BACKOFF", "1h");
    await ask("XCFGSET", "TRACE", trace);
    equal(await state("1-1"), "unknown");

    const done = await queue.add({ n: 1 });
    equal(await state(done), "waiting");
    await read();
    deepEqual(await queue.status(done, "g"), { state: "running", attempts: 1, due: undefined, error: "" });
    await ask("XACK", "g", done);
    equal(await state(done), "done");
    await ask("XGROUP CREATE", "late", "$");
    equal(await state(done, "late"), "skipped");

    const failed = await queue.add({ n: 2 });
    await read();
    await fail(failed, "FAIL");
    const { due, ...retrying } = await queue.status(failed, "g");
    deepEqual(retrying, { state: "retrying", attempts: 1, error: "no bank" });
    ok(due && due > new Date());

    const dead = await queue.add({ n: 3 });
    await read();
    await fail(dead, "FATAL");
    await until(async () => (await client.xlen(`{${stream}}:dead`)) === 1);
    deepEqual(await queue.status(dead, "g"), { state: "dead", attempts: 1, due: undefined, error: "no bank" });
    await client.call("XREDRIVE", `{${stream}}:dead`);
    match(await state(dead), /waiting|retrying/);
    await read();
    equal(await state(dead), "running");
    await ask("XACK", "g", dead);
    equal(await state(dead), "done");

    const delayed = await queue.add({ n: 4 }, { delay: 3600e3 });
    const status = await queue.status(delayed, "g");
    ok(status.state === "delayed" && status.due && status.due > new Date());
    const cancelled = await queue.add({ n: 5 });
    await queue.cancel(cancelled);
    equal(await state(cancelled), "deleted");
    await queue.cancel(delayed);
    equal(await state(delayed), "deleted");

    const expired = await queue.add({ n: 6 }, { ttl: 1 });
    await until(async () => (await state(expired)) !== "waiting");
    match(await state(expired), trace === "0" ? /expired|deleted/ : /expired/);
    equal((await queue.status("seven", "g")).state, "unknown");
    await rejects(queue.status(done, ""), /group takes a string/);
  });
}

scene("health", async ({ stream }, ask) => {
  const proxy = await Proxy.start();
  const queue = new Queue(lazy(proxy.url), stream);
  const probe = new Probe();
  const reason = (want) => until(() => probe.health().reason === want);
  deepEqual(probe.health(), { alive: true, ready: false, reason: "starting", running: 0, stuck: 0 });
  await queue.add({ n: 1 });
  let finish = /** @type {(value?: unknown) => void} */ (nothing);
  const worker = queue.start("g", () => new Promise((resolve) => (finish = resolve)), { probe, logger, timeout: 1000 });
  throws(() => queue.start("g", nothing, { probe }), /another worker has this probe/);
  await until(() => probe.health().running);
  deepEqual(probe.health(), { alive: true, ready: true, reason: "", running: 1, stuck: 0 });
  proxy.freeze();
  await reason("waiting for the server");
  proxy.thaw();
  await until(() => probe.health().stuck && probe.health().ready);
  equal(probe.health().running, 0);
  worker.stop();
  equal(probe.health().reason, "stopping");
  finish();
  await worker.done;
  deepEqual(probe.health(), { alive: false, ready: false, reason: "stopped", running: 0, stuck: 0 });

  const next = queue.start("g", nothing, { probe, logger });
  await reason("");
  await ask("DEL");
  await rejects(next.done);
  equal(probe.health().alive, false);
  match(probe.health().reason, /deleted/);
  throws(() => queue.start("g", nothing, { probe: /** @type {any} */ (Probe) }), /new Probe/);
});

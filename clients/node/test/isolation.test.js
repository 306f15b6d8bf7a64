// A handler reaches neither the worker nor other jobs.
"use strict";
const { deepEqual, equal, match } = require("node:assert/strict");
const { AsyncLocalStorage } = require("node:async_hooks");
const { once } = require("node:events");
const { drain, logger, scene, streamd } = require("./scene");

const { Job, router } = streamd;

const PROPERTIES = [
  "context", "name", "id", "stream", "attempt", "lastAttempt", "fields", "result", "recalled", "abort", "outcome",
  "outcomeOfFailure", "json",
];

for (const property of PROPERTIES) {
  scene(`isolation: a handler sets m.${property}`, async (queue) => {
    const id = await queue.add({ job: "bill" });
    const seen = [];
    const lines = [];
    const handle = async (m) => {
      m[property] = "mine";
      seen.push(m[property]);
      if (seen.length > 1) return;
      await once(m.signal, "abort");
      throw new Error("no bank");
    };
    const note = (line) => lines.push(line);
    const options = { attempts: 2, backoff: [0], timeout: 1, keep: "forever" };
    await drain(queue, handle, { ...options, logger: { ...logger, warn: note, error: note } });
    deepEqual(seen, ["mine", "mine"]);
    match(lines.join("\n"), new RegExp(`^message failed .* id=${id} attempt=1 job=bill .*$`));
    equal((await queue.status(id, "g")).state, "done");
  });
}

scene("isolation: the router ignores overwritten properties", async (queue) => {
  await queue.add({ job: "former", data: "7" });
  const seen = [];
  const rename = (m, next) => {
    Object.assign(m, { name: "Ann", context: "shop", json: null });
    m.fields.job = "bill";
    return next();
  };
  const handler = router(new Job("bill").handle((m, n) => seen.push(m.name, Object(m).context, n)));
  await drain(queue, handler, { attempts: 1, middleware: [rename] });
  deepEqual(seen, ["Ann", "shop", 7]);
  handler(/** @type {any} */ ({ name: "bill", json: () => 8 }));
  equal(seen.at(-1), 8);
});

scene("isolation: enterWith", async (queue) => {
  const tenants = new AsyncLocalStorage();
  for (const inMiddleware of [false, true]) {
    const ids = await queue.addMany(Array(5).fill({ n: 1 }));
    const seen = [];
    const logged = [];
    const fail = () => Promise.reject(new Error("no bank"));
    const enter = (m, next = fail) => {
      seen.push(tenants.getStore());
      tenants.enterWith(m.id);
      return next();
    };
    const error = () => logged.push(tenants.getStore());
    const options = { concurrency: 2, attempts: 1, logger: { ...logger, error }, middleware: inMiddleware ? [enter] : [] };
    await tenants.run("start", () => drain(queue, inMiddleware ? fail : enter, options));
    deepEqual(seen, Array(5).fill("start"));
    deepEqual(logged, ids);
  }
});

scene("isolation: overridden methods still count", async (queue) => {
  class Sealed extends Job {
    async encode(payload) {
      return { ...(await super.encode(payload)), data: "sealed" };
    }
  }
  const job = new Sealed("bill").with({ attempts: 1 });
  await job.add(queue, 7);
  const seen = [];
  const open = (m, next) => {
    m.json = () => `un${m.fields.data}`;
    return next();
  };
  await drain(queue, router(job.handle((_, payload) => seen.push(payload))), { middleware: [open] });
  deepEqual(seen, ["unsealed"]);
  deepEqual(new streamd.Message("s", "1-0", []), new streamd.Message("s", "1-0", []));
});

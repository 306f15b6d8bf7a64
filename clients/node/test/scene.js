// The helpers of all tests in this folder.
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");

// Both modules come from NODE_PATH, and not from this package's folder.
const load = require("node:module").createRequire("/");
const { Redis } = /** @type {typeof import("ioredis")} */ (load("ioredis"));
const streamd = /** @type {typeof import("streamd")} */ (load("streamd"));

const { env } = process;
const nothing = () => {};
const logger = { info: nothing, warn: nothing, error: nothing };
const lazy = (address, options) => new Redis(address, { lazyConnect: true, ...options });
const drain = (queue, handler, options) => queue.work("g", handler, { untilEmpty: true, logger, ...options });

/**
 * Gives a test its own stream. `ask` sends a command whose first argument is that stream.
 * @param {(queue: import("streamd").Queue, ask: (...words) => Promise<any>, client) => Promise<void>} body
 */
function scene(name, body) {
  test(name, { timeout: 60_000 }, async () => {
    const client = new Redis(String(env.TEST_SOCKET));
    const ask = (command, ...args) => client.call(command.split(" ")[0], ...command.split(" ").slice(1), name, ...args);
    await body(new streamd.Queue(client, name), ask, client).finally(() => client.disconnect());
  });
}

async function until(holds) {
  const end = performance.now() + 50_000;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`waited in vain for ${holds}`);
    await sleep(5);
  }
}

/** Returns the error of a promise that must reject. */
function errorOf(promise) {
  return promise.then((value) => Promise.reject(new Error(`got ${value}, and no error`)), (error) => error);
}

/** Returns the text of the error in each dead letter of a stream. */
async function letters(client, stream) {
  return (await client.xrange(`{${stream}}:dead`, "-", "+")).map(([, words]) => words.at(-1));
}

module.exports = { drain, errorOf, lazy, letters, logger, nothing, Redis, scene, streamd, until };

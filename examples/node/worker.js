// A worker for streamd. Copy it together with server.js, and call work().
//
// A handler that returns acknowledges its message. An exception fails the attempt, and the server
// retries. Heartbeats keep a message for as long as its handler runs, unless a handler blocks the
// event loop: move long calculations to a worker thread. A handler gets an object with:
//
//   id, attempt
//   fields, buffers  the values as strings, and as their exact bytes
//   signal           aborts if the delivery is lost, or timeout or stopTimeout is over; throw then
//   result           set it to [stream, fields]: the server adds them exactly once, as it acknowledges
const { randomBytes } = require("node:crypto");
const { once } = require("node:events");
const { hostname } = require("node:os");
const { inspect } = require("node:util");
const { Link, pairs } = require("./server");

const LAST_WAIT = 4000; // for an aborted handler to return, and again for the last replies

// No retry can help: the message becomes a dead letter at once.
class Permanent extends Error {}

// The message comes again after some milliseconds, and this attempt does not count.
class Later extends Error {
  constructor(ms) {
    super(`try again in ${ms} ms`);
    this.ms = ms;
  }
}

// work runs `concurrency` handlers for each stream, until SIGINT or SIGTERM. Times are milliseconds.
async function work(streams, group, handler, { concurrency = 1, timeout = Infinity, stopTimeout = 5000 } = {}) {
  const stopper = new AbortController(), stop = () => stopper.abort(), errors = [];
  const name = `${hostname()}-${process.pid}-${randomBytes(3).toString("hex")}`;
  const worker = { group, name, handler, timeout, stopping: stopper.signal, stopAt: Infinity };
  process.once("SIGINT", stop).once("SIGTERM", stop);
  const slots = [streams].flat().flatMap((stream) => Array.from({ length: concurrency }, () => new Slot(worker, stream)));
  // A slot fails only if waiting cannot help: a wrong password, a deleted group, Redis.
  const ended = slots.map((slot) => slot.run().catch((error) => errors.push(error)).finally(stop));
  await once(worker.stopping, "abort");
  worker.stopAt = performance.now() + stopTimeout;
  const complete = await within(stopTimeout + 2 * LAST_WAIT, Promise.all(ended));
  for (const slot of slots) slot.link.close();
  if (errors.length) throw errors[0];
  if (!complete) throw new Error("the server does not answer, and may deliver the last messages again");
}

// Slot holds one message at a time, and sends its heartbeats.
class Slot {
  link = new Link();
  optionsAt = -Infinity;

  constructor(worker, stream) {
    Object.assign(this, { worker, stream, where: [stream, worker.group] });
  }

  async run() {
    const { group, name, stopping } = this.worker;
    await this.link.call(["XGROUP", "CREATE", ...this.where, 0, "MKSTREAM", "RETRY", "yes"], stopping).catch((error) => {
      if (/^ERR unknown/i.test(error.message)) throw new Error("workers need streamd, newer than 0.4.0", { cause: error });
      if (!error.message.startsWith("BUSYGROUP")) throw error;
    });
    // A worker that may not acknowledge must fail before it runs a handler.
    await this.link.call(["XDELIVERY", ...this.where, "EXTEND", "IDS", 1, "0-0", "1:1"], stopping);
    const read = ["XREADGROUP", "GROUP", group, name, "COUNT", 1, "BLOCK", 500, "WITHRECEIPTS", "STREAMS", this.stream, ">"];
    while (!stopping.aborted) {
      await this.refreshOptions();
      for (const [id, fields, attempt, receipt] of (await this.link.call(read, stopping))?.[0][1] ?? []) {
        this.delivery = [id, receipt];
        if (stopping.aborted) await this.send("SILENT");
        else await this.handle({ id: String(id), attempt, fields: pairs(fields), buffers: pairs(fields, Buffer.from) });
      }
    }
  }

  async refreshOptions() {
    if (performance.now() < this.optionsAt + 500) return;
    for (let tries = 0; tries < 2; tries++) {
      this.options = pairs(await this.link.call(["XGROUP", "CFGGET", ...this.where]));
      if (this.options.VISIBILITY !== "0") {
        this.optionsAt = performance.now();
        return;
      }
      await this.link.call(["XGROUP", "CFGSET", ...this.where, "RETRY", "yes"]);
    }
    throw new Error("the group or its policy sets VISIBILITY 0, so no message would be retried");
  }

  async handle(message) {
    const { worker } = this, aborter = new AbortController(), deadline = performance.now() + worker.timeout;
    message.signal = aborter.signal;
    const job = Promise.allSettled([Promise.resolve(message).then(worker.handler)]);
    while (performance.now() < worker.stopAt + LAST_WAIT) {
      const limits = [this.options.VISIBILITY, this.options.SINGLE].map(milliseconds).filter(Boolean);
      const [outcome] = (await within(Math.min(4000, ...limits) / 4, job)) ?? [];
      if (outcome) return outcome.status === "rejected" ? this.fail(message, outcome.reason) : this.acknowledge(message);
      if (performance.now() > deadline) aborter.abort(new Error("the time limit is over"));
      else if (!(await this.send("EXTEND"))) aborter.abort(new Error("the delivery is lost"));
      else if (performance.now() > worker.stopAt) aborter.abort(new Error("the worker stops"));
      await this.refreshOptions().catch(() => {}); // run() reports it after this job
    }
    await this.send("SILENT");
    throw new Error(`the handler of message ${message.id} still runs`);
  }

  async acknowledge(message) {
    if (!message.result) return this.send("ACK");
    try {
      const [id, receipt] = this.delivery, [stream, fields] = message.result;
      const add = [stream, "RECEIPT", receipt, "*", ...Object.entries(fields).flat()];
      return await this.link.call(["XACKADD", ...this.where, this.worker.name, id, ...add]);
    } catch (error) {
      if (!/^(NOPERM|CROSSSLOT|WRONGTYPE) /.test(error.message)) return this.fail(message, error);
      await this.send("SILENT"); // every message would fail
      throw error;
    }
  }

  fail(message, error) {
    if (performance.now() > this.worker.stopAt) return this.send("SILENT");
    if (error instanceof Later) return this.send("SILENT", ...delay(error.ms));
    const text = inspect(error).slice(0, 4096); // the server counts dead letters by the first line
    console.error(`message ${message.id} failed: ${text.split("\n")[0]}`);
    if (error instanceof Permanent) return this.send("FATAL", "ERROR", text);
    const backoff = milliseconds(this.options.BACKOFF.split(",").slice(0, message.attempt).at(-1));
    return this.send("FAIL", ...delay(backoff * (1 + Math.random() / 4)), "ERROR", text);
  }

  // send reports whether the delivery was still ours. If not, the server changes nothing.
  async send(verb, ...options) {
    return (await this.link.call(["XDELIVERY", ...this.where, verb, "IDS", 1, ...this.delivery, ...options]))[0] === 1;
  }
}

// within returns the value of a promise, or undefined after ms.
function within(ms, promise) {
  let timer;
  return Promise.race([promise, new Promise((resolve) => (timer = setTimeout(resolve, ms)))]).finally(() => clearTimeout(timer));
}

function milliseconds(duration) {
  return parseInt(duration, 10) * ({ s: 1e3, m: 6e4, h: 36e5, d: 864e5 }[duration.replace(/^\d+/, "")] ?? 1);
}

function delay(ms) {
  return ms > 0 ? ["DELAY", `${Math.ceil(ms)}ms`] : [];
}

module.exports = { work, Permanent, Later };

// The log of pino has the stack and the cause of a dead job.
const { match } = require("node:assert/strict");
const { Redis } = require("ioredis");
const pino = require("pino");
const { Permanent, Queue } = require("streamd");

const records = [];
const sink = { write: (line) => records.push(JSON.parse(line)) };

function charge() {
  throw new Permanent("100%s sure", { cause: new Error("no bank") });
}

function logMethod(args, method) {
  method.apply(this, args.reverse());
}

async function main() {
  const queue = new Queue(new Redis(process.env.STREAMD_URL, { lazyConnect: true }), "orders");
  const plain = pino({}, sink);
  const adapter = { info() {}, warn() {}, error: (line, err) => plain.error({ err }, line) };
  for (const logger of [plain, plain.child({ service: "shop" }), pino({ hooks: { logMethod } }, sink), adapter]) {
    await queue.add({ n: 1 });
    await queue.work("g", charge, { untilEmpty: true, logger });
    const { msg, err } = records.splice(0).find(({ level }) => level === pino.levels.values.error);
    match(String(err?.stack), /at charge [^]*caused by: Error: no bank/);
    match(msg, /^message is dead .*100%s sure"$/);
  }
}

main();

// The handler of TestWorkerScenes, on the module of examples/node.
const { existsSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { work, Later, Permanent } = require("../../../examples/node/worker");

async function handle({ fields: { name, data }, buffers, attempt, signal }) {
  console.log(`start ${name} ${attempt}`);
  if (name === "poison") throw new Error(`poisoned ${data}`);
  if (name === "hopeless" || buffers.data.toString("hex") !== "ff00fe") throw new Permanent("hopeless");
  if (name === "later") throw new Later(3600e3);
  while (!existsSync(`${process.env.SCENE_GATES}/${name}`)) {
    await sleep(50);
    if (signal.aborted) {
      console.log(`cancelled ${name}`);
      throw new Permanent("cancelled");
    }
  }
}

work(process.env.SCENE_STREAM, "g", handle, { concurrency: 2, stopTimeout: process.env.SCENE_STOP * 1000 });

// sentinel_writer.js KEY HOST:PORT...: adds 0, 1, 2 ... to a set at the master that these Sentinels
// name, and prints a dot for each answer. The key "ioredis-detector" turns failoverDetector on.
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const key = process.argv[2];
const failoverDetector = key === "ioredis-detector";
const sentinels = process.argv.slice(3).map((one) => ({ host: one.split(":")[0], port: Number(one.split(":")[1]) }));
const problem = (error) => console.error(String(error));
const master = new Redis({ sentinels, name: "mymaster", failoverDetector }).on("error", problem);

async function write() {
  for (let number = 0; ; await sleep(10)) {
    try {
      await master.sadd(key, number);
      number += 1;
      process.stdout.write(".");
    } catch (error) {
      problem(error);
    }
  }
}

write();

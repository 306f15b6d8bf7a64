// sentinel_writer.js HOST:PORT...: adds 0, 1, 2 ... to a set at the master that these Sentinels
// name, and prints a dot for each answer.
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const sentinels = process.argv.slice(2).map((one) => ({ host: one.split(":")[0], port: Number(one.split(":")[1]) }));
const problem = (error) => console.error(String(error));
const master = new Redis({ sentinels, name: "mymaster" }).on("error", problem);

async function write() {
  for (let number = 0; ; await sleep(10)) {
    try {
      await master.sadd("ioredis", number);
      number += 1;
      process.stdout.write(".");
    } catch (error) {
      problem(error);
    }
  }
}

write();

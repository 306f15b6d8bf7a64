// A connection to the server at EXAMPLE_ADDR, as EXAMPLE_USER with EXAMPLE_PASSWORD. EXAMPLE_ADDR is
// host:port, or several nodes of a cluster with commas between them.
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const ADDRS = (process.env.EXAMPLE_ADDR || "127.0.0.1:6379").split(",");
const RETRYABLE = /^(MOVED|LOADING|TRYAGAIN|CLUSTERDOWN|INDOUBT|UNBLOCKED|READONLY|BUSY|MISCONF|ERR max number) /;

// Link sends one command at a time. It follows the leader through restarts and failovers.
class Link {
  #turn = 0;
  #addr = ADDRS[0];
  #client;

  // call sends a command until it is answered, or the signal `unless` aborts. The command must be
  // safe to repeat. Texts in the reply are Buffers.
  async call(command, unless) {
    for (let failures = 0; !unless?.aborted; failures++) {
      try {
        this.#client ??= new Redis(`redis://${this.#addr}`, { // for TLS, use rediss://
          username: process.env.EXAMPLE_USER, password: process.env.EXAMPLE_PASSWORD,
          retryStrategy: null, enableReadyCheck: false, commandTimeout: 5000,
        }).on("error", () => {}); // the command fails too
        return await this.#client.callBuffer(...command);
      } catch (error) {
        if (error instanceof TypeError || (error.name === "ReplyError" && !RETRYABLE.test(error.message))) throw error;
        if (failures === 5) console.error(`waiting for the server at ${this.#addr}: ${error.message}`);
        this.close();
        this.#addr = /^MOVED \d+ (.+)/.exec(error.message)?.[1] ?? ADDRS[++this.#turn % ADDRS.length];
        await sleep(Math.min(failures * 20, 250));
      }
    }
    return null;
  }

  close() {
    this.#client?.disconnect();
    this.#client = undefined;
  }
}

// pairs makes an object of a list of names and values.
function pairs(list, convert = String) {
  return Object.fromEntries(list.flatMap((name, i) => (i % 2 ? [] : [[name, convert(list[i + 1])]])));
}

// partitions returns the streams of a partitioned queue. All programs must ask for the same number.
async function partitions(name, count) {
  const link = new Link();
  return (await link.call(["XPARTITIONS", name, count]).finally(() => link.close())).map(String);
}

module.exports = { Link, pairs, partitions };

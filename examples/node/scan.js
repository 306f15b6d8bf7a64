// Adds the steps of 20 parcels. All steps of a parcel go to one partition, and so stay in order.
const { crc32 } = require("node:zlib");
const { Queue } = require("streamd");
const { connect, partitions } = require("./settings");

async function main() {
  const client = connect();
  const queues = (await partitions()).map((stream) => new Queue(client, stream));
  for (let n = 0; n < Number(process.argv[2] || 100); n++) {
    const parcel = `parcel-${n % 20}`;
    const queue = queues[crc32(parcel) % queues.length];
    await queue.add({ parcel, step: Math.floor(n / 20) });
    console.log("added", parcel, "to", queue.stream);
  }
}

main();

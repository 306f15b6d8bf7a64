// Works on all partitions of "parcels". Each may have another leader.
const { Queue } = require("streamd");
const { connect, keep, partitions } = require("./settings");

async function track({ fields }) {
  console.log("tracked", fields.parcel, "step", fields.step);
}

async function main() {
  const client = connect();
  const queues = (await partitions()).map((stream) => new Queue(client, stream));
  await Promise.all(queues.map((queue) => queue.work("tracking", track, { keep })));
}

main();

// Adds the steps of 20 parcels. All steps of a parcel go to one partition, and so stay in order.
const { randomUUID } = require("node:crypto");
const zlib = require("node:zlib");
const { Link, partitions } = require("./server");

// Node has zlib.crc32 since 20.15. The trailer of gzip has the same checksum.
const crc32 = zlib.crc32 || ((text) => zlib.gzipSync(text).subarray(-8).readUInt32LE());

async function main() {
  const count = Number(process.argv[2] || 100), producer = randomUUID();
  const keys = await partitions("parcels", 8), links = keys.map(() => new Link()); // each may have another leader
  for (let n = 0; n < count; n++) {
    const parcel = `parcel-${n % 20}`, i = crc32(parcel) % keys.length;
    await links[i].call(["XADD", keys[i], "IDMP", producer, n, "*", "parcel", parcel, "step", Math.floor(n / 20)]);
    console.log("added", parcel, "to", keys[i]);
  }
  for (const link of links) link.close();
}

main();

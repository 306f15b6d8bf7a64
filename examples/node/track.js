// Works on all partitions of "parcels".
const { partitions } = require("./server");
const { work } = require("./worker");

async function track({ fields }) {
  console.log("tracked", fields.parcel, "step", fields.step);
}

partitions("parcels", 8).then((keys) => work(keys, "tracking", track));

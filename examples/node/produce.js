// Appends orders to the stream, and one more that workers get in 30 seconds.
const { randomUUID } = require("node:crypto");
const { Link } = require("./server");

async function main() {
  const count = Number(process.argv[2] || 10), producer = randomUUID(), link = new Link();
  for (let n = 0; n <= count; n++) {
    const later = n === count ? ["DELAY", "30s"] : [];
    const fields = ["order", n, "amount", 100 + n, "region", ["eu", "us", "asia"][n % 3]];
    // With IDMP it is added once, however often it is sent.
    const entry = await link.call(["XADD", "orders", "IDMP", producer, n, ...later, "*", ...fields]);
    console.log(`added ${entry}`);
  }
  link.close();
}

main();

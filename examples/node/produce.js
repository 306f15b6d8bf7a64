// Adds orders, and one more that workers get in 30 seconds.
const { Queue } = require("streamd");
const { connect } = require("./settings");

async function main() {
  const orders = new Queue(connect(), "orders");
  const count = Number(process.argv[2] || 10);
  for (let n = 0; n <= count; n++) {
    const order = { order: n, amount: 100 + n, region: ["eu", "us", "asia"][n % 3] };
    console.log("added", await orders.add(order, { delay: n === count ? 30_000 : 0 }));
  }
}

main();

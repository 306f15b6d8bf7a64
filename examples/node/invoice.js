// Writes one invoice for each order, even if it is killed at any line.
const { client, retry } = require("./server");

const ORDERS = "orders", GROUP = "invoicing", INVOICES = "{orders}:invoices";
const name = process.argv[2] || `worker-${process.pid}`;

async function work() {
  await client.xgroup("CREATE", ORDERS, GROUP, "0", "MKSTREAM").catch((error) => {
    if (!error.message.startsWith("BUSYGROUP")) throw error;
  });
  for (;;) {
    const read = await client.xreadgroup("GROUP", GROUP, name, "COUNT", 10, "BLOCK", 2000, "STREAMS", ORDERS, ">");
    for (const [, orders] of read || []) {
      for (const [entry, fields] of orders) {
        const gross = Math.floor((fields[fields.indexOf("amount") + 1] * 119) / 100);
        // The server adds the invoice and acknowledges the order, or does neither.
        const invoice = await client.call("XACKADD", ORDERS, GROUP, name, entry, INVOICES, "*", "order", entry, "gross", gross);
        console.log(name, invoice ? "invoiced" : "came too late for", entry);
      }
    }
  }
}

retry(work);

// Writes one invoice for each order, even if it is killed at any line.
const { Queue } = require("streamd");
const { connect, keep } = require("./settings");
const { cents } = require("./work");

async function invoice(order) {
  const gross = Math.round((cents(order) * 119) / 100);
  // The server adds the invoice and acknowledges the order, or does neither.
  order.setResult("{orders}:invoices", { gross: (gross / 100).toFixed(2), order: order.id });
  console.log("invoicing", order.id);
}

new Queue(connect(), "orders").work("invoicing", invoice, { concurrency: 4, keep });

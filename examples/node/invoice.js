// Writes one invoice for each order, even if it is killed at any line.
const { cents } = require("./work");
const { work } = require("./worker");

async function invoice(order) {
  const gross = Math.round((cents(order) * 119) / 100);
  // The server adds the invoice and acknowledges the order, or does neither.
  order.result = ["{orders}:invoices", { gross: (gross / 100).toFixed(2), order: order.id }];
  console.log("invoicing", order.id);
}

work("orders", "invoicing", invoice, { concurrency: 4 });

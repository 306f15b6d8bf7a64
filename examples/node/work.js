// Bills orders as one worker of the group "billing".
const { Permanent, Queue } = require("streamd");
const { connect, keep } = require("./settings");

function cents({ fields: { amount } }) {
  if (/^\d{1,9}(\.\d\d?)?$/.test(amount) && amount > 0) return Math.round(amount * 100);
  throw new Permanent("the amount is not a number above 0, such as 19.90");
}

async function bill(order) {
  console.log(`billed order ${order.fields.order} for ${cents(order)} cents`);
}

if (require.main === module) new Queue(connect(), "orders").work("billing", bill, { concurrency: 4, keep });

module.exports = { cents };

// A queue refuses the clients of ioredis-mock, whose options name a real server.
const { throws } = require("node:assert/strict");
const Mock = require("ioredis-mock");
const { Queue } = require("streamd");

for (const client of [new Mock(process.env.STREAMD_URL), new Mock.Cluster([process.env.STREAMD_URL])]) {
  throws(() => new Queue(client, "orders"), /FakeClient/);
}

// socketio.js HOST:PORT ADAPTER: a chat on three Socket.IO servers, each with one user.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const pubsub = require("@socket.io/redis-adapter");
const streams = require("@socket.io/redis-streams-adapter");
const { createClient } = require("redis");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");

const [addr, adapter] = process.argv.slice(2);
const PATIENCE = 60000;
const NAMES = ["ann", "bob", "cy"];

const connect = () => createClient({ url: `redis://${addr}` }).connect();
const adapters = {
  streams: async () => streams.createAdapter(await connect()),
  "streams-sharded": async () => streams.createAdapter(await connect(), { useShardedPubSub: true }),
  redis: async () => pubsub.createAdapter(await connect(), await connect()),
  "redis-sharded": async () => pubsub.createShardedAdapter(await connect(), await connect()),
};

async function until(what, holds) {
  const deadline = Date.now() + PATIENCE;
  while (!(await holds())) {
    assert.ok(Date.now() < deadline, `not in time: ${what}`);
    await sleep(20);
  }
}

async function startSite(name) {
  const http = createServer();
  const server = new Server(http, { adapter: await adapters[adapter]() });
  server.on("who", (answer) => answer(name));
  server.on("connection", (socket) => {
    socket.data.name = name;
  });
  await once(http.listen(0, "127.0.0.1"), "listening");

  const user = io(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
  const site = { name, server, user, greeted: false, lines: [] };
  user.on("who", (answer) => answer(name));
  user.on("line", (line) => site.lines.push(line));
  user.on("hello", () => {
    site.greeted = true;
  });
  await once(user, "connect");
  return site;
}

// The adapters subscribe and begin to read in the background.
async function awaitAdapters(sites) {
  for (const { server } of sites) {
    await until("all servers are counted", async () => (await server.of("/").adapter.serverCount()) === sites.length);
  }
  await until("all users get broadcasts", () => {
    sites[0].server.emit("hello");
    return sites.every((site) => site.greeted);
  });
}

const usersIn = async (room) => (await room.fetchSockets()).map((socket) => socket.data.name).sort();

async function everyoneAnswers({ name, server }) {
  const others = NAMES.filter((other) => other !== name);
  assert.deepEqual(await usersIn(server), NAMES);
  assert.deepEqual((await server.timeout(PATIENCE).emitWithAck("who")).sort(), NAMES);
  assert.deepEqual((await server.serverSideEmitWithAck("who")).sort(), others);
}

async function broadcastsKeepOrder(sites) {
  const lines = Array.from({ length: 300 }, (_, n) => n);
  for (const line of lines) sites[0].server.emit("line", line);
  for (const site of sites) {
    await until("all lines arrive", () => site.lines.length >= lines.length);
    assert.deepEqual(site.lines, lines);
  }
}

async function moderateFromAfar([ann, bob, cy]) {
  ann.server.in(bob.user.id).socketsJoin("lobby");
  await until("bob is in the room", async () => (await usersIn(cy.server.in("lobby"))).join() === "bob");
  cy.server.in("lobby").disconnectSockets();
  await until("bob is disconnected", () => bob.user.disconnected);
  assert.deepEqual(await usersIn(ann.server), ["ann", "cy"]);
}

async function main() {
  const sites = await Promise.all(NAMES.map(startSite));
  await awaitAdapters(sites);
  for (const site of sites) await everyoneAnswers(site);
  await broadcastsKeepOrder(sites);
  await moderateFromAfar(sites);
  process.exit();
}

main();

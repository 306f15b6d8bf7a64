const { once } = require("node:events");
const { connect, createServer } = require("node:net");

/** Stands before the server of the tests, on a port of its own. */
class Proxy {
  /** Returns a reply in place of the server's, "hold" to keep the request back, or nothing to pass it on. */
  intercept = /** @type {(request: string) => string | false | undefined} */ (() => undefined);
  /** Reports whether the connection breaks in place of this reply. */
  loses = /** @type {(reply: string) => boolean} */ (() => false);
  /** Everything that clients have sent. */
  received = "";
  accepted = 0;
  port = 0;
  clients = new Set();
  /** @type {(() => void)[]} */
  #held = [];
  #server = createServer((client) => this.#serve(client)).unref();

  static async start() {
    const proxy = new Proxy();
    await once(proxy.#server.listen(0, "127.0.0.1"), "listening");
    proxy.port = /** @type {import("node:net").AddressInfo} */ (proxy.#server.address()).port;
    return proxy;
  }

  get url() {
    return `redis://127.0.0.1:${this.port}`;
  }

  freeze() {
    this.intercept = () => "hold";
  }

  thaw() {
    this.intercept = () => undefined;
    for (const pass of this.#held.splice(0)) pass();
  }

  /** Ends all connections, and refuses new ones. */
  stop() {
    this.#server.close();
    for (const client of this.clients) client.destroy();
  }

  #serve(client) {
    const server = connect(String(process.env.TEST_SOCKET));
    this.accepted++;
    this.clients.add(client);
    for (const socket of [client, server]) socket.unref().on("error", () => {});
    server.on("data", (reply) => (this.loses(String(reply)) ? client.destroy() : client.write(reply)));
    client.on("close", () => {
      this.clients.delete(client);
      server.destroy();
    });
    client.on("data", (request) => {
      this.received += request;
      const reply = this.intercept(String(request));
      if (reply === "hold") this.#held.push(() => server.write(request));
      else if (reply) client.write(reply);
      else server.write(request);
    });
  }
}

module.exports = { Proxy };

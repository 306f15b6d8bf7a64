import type { Redis } from "ioredis";

/**
 * Keeps the socket of a read that has ended in silence. After an outage the kernel still sends that
 * read, which would take messages that nobody receives. A reset discards it, but is sent only
 * once, and a server that misses it keeps the connection. So it waits for a new one to that server.
 */
export class LateRead {
  #redis?: Redis;

  /** Ends the connection for the server. */
  keep(silent: Redis): void {
    this.close();
    this.#redis = silent;
    silent.stream.end();
  }

  /** Closes the kept socket, with a reset if `fresh` leads to the same server. */
  release(fresh: Redis): void {
    const kept = this.#redis?.stream;
    if (!kept) return;
    const sameServer = kept.remoteAddress === fresh.stream.remoteAddress && kept.remotePort === fresh.stream.remotePort;
    try {
      if (sameServer) kept.resetAndDestroy();
    } catch {
      // Node resets only plain TCP connections.
    }
    this.close();
  }

  close(): void {
    this.#redis?.disconnect();
    this.#redis = undefined;
  }
}

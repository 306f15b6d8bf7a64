import type { Redis } from "ioredis";

/**
 * Keeps the socket of a read that has ended in silence. After an outage the kernel still sends that
 * read, which would take messages that nobody receives. A reset discards it, but must wait for the
 * network: it is sent only once, and the server would keep the connection.
 */
export class LateRead {
  #redis?: Redis;

  /** Ends the connection for the server. */
  keep(silent: Redis): void {
    this.close();
    this.#redis = silent;
    silent.stream.end();
  }

  discard(): void {
    try {
      this.#redis?.stream.resetAndDestroy();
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

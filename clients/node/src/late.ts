import type { Redis } from "ioredis";

const WAIT_MS = 120_000; // a little longer than Linux repeats the bytes of a closed connection

/**
 * Keeps the socket of the last read that has ended in silence, until the server answers or hangs
 * up. After an outage the kernel still sends that read, which takes messages that nobody receives.
 *
 * A reset would discard it. But that is sent only once, and a server that misses it counts the
 * connection against maxclients for minutes.
 */
export class LateRead {
  /** Runs when the read is over. */
  onEnd?: () => void;
  #kept?: Redis;

  /** Ends the connection for the server. */
  keep(silent: Redis): void {
    this.close();
    this.#kept = silent;
    const timer = setTimeout(() => silent.disconnect(), WAIT_MS).unref();
    silent.stream.once("close", () => {
      clearTimeout(timer);
      if (this.#kept !== silent) return;
      this.#kept = undefined;
      this.onEnd?.();
    });
    silent.stream.once("data", () => silent.disconnect()); // the rest would only take bandwidth
    silent.stream.end();
  }

  close(): void {
    this.#kept?.disconnect();
    this.#kept = undefined;
  }
}

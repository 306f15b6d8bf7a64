import type { Redis } from "ioredis";

const WAIT_MS = 120_000; // a little longer than Linux repeats the bytes of a closed connection

/**
 * Keeps the sockets of reads that have ended in silence, until the server hangs up too. After an
 * outage the kernel still sends such a read, which takes messages that nobody receives.
 *
 * A reset would discard it. But that is sent only once, and a server that misses it counts the
 * connection against maxclients for minutes.
 */
export class LateReads {
  /** Runs when a read is over. */
  onEnd?: () => void;
  readonly #kept = new Set<Redis>();

  /** Ends the connection for the server. */
  keep(silent: Redis): void {
    this.#kept.add(silent);
    const timer = setTimeout(() => silent.disconnect(), WAIT_MS).unref();
    silent.stream.once("close", () => {
      clearTimeout(timer);
      if (this.#kept.delete(silent)) this.onEnd?.();
    });
    silent.stream.end();
  }

  close(): void {
    for (const silent of this.#kept) silent.disconnect();
    this.#kept.clear();
  }
}

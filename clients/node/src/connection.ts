import { Redis, type RedisOptions } from "ioredis";
import type { LateRead } from "./late";
import type { Command } from "./values";

const WATCH_MS = 100;
const SLOWEST_UPLOAD = 250; // bytes per millisecond; a socket does not report how far a write is

/** The library itself retries, and ends requests. */
const OWN_OPTIONS = {
  lazyConnect: true,
  retryStrategy: null,
  sentinelRetryStrategy: () => null,
  sentinelCommandTimeout: 2000,
  reconnectOnError: null,
  failoverDetector: false,
  commandTimeout: undefined,
  socketTimeout: undefined,
  blockingTimeout: undefined,
  disconnectTimeout: 0,
  enableReadyCheck: false,
  enableAutoPipelining: false,
  stringNumbers: false,
  readOnly: false,
  role: "master",
  protocol: 2,
  replyMapping: "legacy",
} as const;

/** The call that sends a request. */
export interface Caller {
  /** Ends the request with its reason. A command that is not yet written then never will be. */
  signal?: AbortSignal;
  /** Gets the replies or errors of a request that was written to the socket. */
  wrote(commands: Command[], replies: unknown[]): void;
}

/** A connection that ends with its first failure. While it is idle, it lets the process exit. */
export class Connection {
  failure?: Error;
  /** A call has run out of time on this connection, so it closes after its last request. */
  retired = false;
  readonly #redis: Redis;
  readonly #ready: Promise<void>;
  readonly #requests = new Set<(error: Error) => void>(); // each function fails a running request
  #watchdog?: NodeJS.Timeout;
  #reading = false; // the last request takes messages
  #silent = false;

  constructor(
    options: RedisOptions,
    private readonly late?: LateRead,
  ) {
    this.#redis = new Redis({ ...options, ...OWN_OPTIONS });
    this.#redis.on("error", (error) => this.close(error)).on("end", () => this.close());
    this.#ready = this.#connect().catch((error: Error) => this.close(error));
  }

  get address(): string {
    return this.#redis.options.path ?? `${this.#redis.stream?.remoteAddress}:${this.#redis.stream?.remotePort}`;
  }

  /** Sends a pipeline, and returns a reply or an Error for each command. Texts are Buffers. */
  send(commands: Command[], timeout: number, caller?: Caller): Promise<unknown[]> {
    return new Promise((resolve) => {
      let written = false;
      const finish = (replies: unknown[]) => {
        if (!this.#requests.delete(fail)) return;
        caller?.signal?.removeEventListener("abort", leave);
        if (written) caller?.wrote(commands, replies);
        if (!this.#requests.size) clearInterval(this.#watchdog);
        if (!this.#requests.size && this.retired) this.close();
        resolve(replies);
      };
      const fail = (error: Error) => finish(commands.map(() => error));
      const leave = () => {
        this.retired = true;
        fail(caller?.signal?.reason as Error);
      };
      const write = () => {
        if (this.failure) throw this.failure;
        written = this.#requests.has(fail);
        return written ? this.#write(commands) : [];
      };
      if (!this.#requests.size) this.#watch(timeout);
      this.#requests.add(fail);
      caller?.signal?.addEventListener("abort", leave);
      this.#ready.then(write).then(finish, fail);
    });
  }

  close(cause = new Error("the connection was closed")): void {
    if (this.failure) return;
    Reflect.deleteProperty(cause, "command"); // ioredis attaches a refused AUTH, with its password
    this.failure = cause;
    if (this.late && this.#reading && this.#silent) this.late.keep(this.#redis);
    else this.#redis.disconnect();
    for (const fail of this.#requests) fail(cause);
  }

  async #connect(): Promise<void> {
    await this.#redis.connect();
    // ioredis 5.4 has not waited for AUTH and SELECT. If they fail, commands would run without them.
    if (this.#redis.commandQueue.length) await this.#redis.ping().catch(() => {});
    this.#redis.stream.unref();
  }

  #write(commands: Command[]): Promise<unknown[]> {
    this.#reading = commands[0]?.[0] === "XREADGROUP";
    this.#redis.stream.cork();
    const replies = commands.map(([name, ...words]) => this.#redis.callBuffer(name, words).catch((e: unknown) => e));
    this.#redis.stream.uncork();
    return Promise.all(replies);
  }

  /**
   * Closes the connection after a silence. It counts ticks, and ignores the clock: after a handler
   * has blocked the event loop, timers fire before the replies that wait in the socket are read.
   */
  #watch(timeout: number): void {
    const counters = () => ({ read: this.#redis.stream?.bytesRead ?? 0, sent: this.#redis.stream?.bytesWritten ?? 0 });
    const start = counters();
    let last = start;
    let left = timeout;
    this.#watchdog = setInterval(() => {
      const now = counters();
      if (now.read > last.read || last === start) left = timeout + (now.sent - last.sent) / SLOWEST_UPLOAD;
      last = now;
      left -= WATCH_MS;
      this.#silent = left < 0;
      if (this.#silent) this.close(new Error(`no reply within ${timeout} ms`));
    }, WATCH_MS);
  }
}

// Sends commands to the leader of their stream, through restarts, failovers and splits.
import { setTimeout as sleep } from "node:timers/promises";
import { types } from "node:util";
import { ReplyError } from "ioredis";
import { type Caller, Connection } from "./connection";
import { LateRead } from "./late";
import type { Server } from "./server";
import type { Command } from "./values";

/** A connection counts as dead after so many milliseconds without a byte. */
export const SILENCE = 5000;

const RETRYABLE_CODES = /^(LOADING|TRYAGAIN|CLUSTERDOWN|INDOUBT|UNBLOCKED|READONLY|BUSY|MISCONF)$/;
const RETRYABLE_TEXTS = /^ERR (max number of clients|this was not done)/;
const REFUSED_TLS = /CERT|UNABLE_TO_VERIFY|ALERT/;
const KEY_INDEX: Record<string, number> = { EVAL: 3, XGROUP: 2, XINFO: 2, XPOLICY: 2, XSCHEDULE: 2 };

/** Reports whether a reply is an error. In a test runner's sandbox, instanceof misses Node's own. */
export function isError(reply: unknown): reply is Error {
  return reply instanceof Error || types.isNativeError(reply);
}

/** Returns the first word of an error reply, and "" for anything else. */
export function code(reply: unknown): string {
  // A minifier renames the class, and with it the errors of ioredis 5.
  return reply instanceof ReplyError ? (reply as Error).message.split(" ", 1)[0] : "";
}

/** Reports whether the server has no room for a result. Other outcomes must not wait for it. */
export function lacksRoom(name: string, reply: unknown): boolean {
  return name === "XACKADD" && ["OOM", "MISCONF"].includes(code(reply));
}

function streamOf(command: Command): string {
  if (command[0] === "XREADGROUP") return String(command[command.indexOf("STREAMS", 4) + 1]);
  return String(command[KEY_INDEX[command[0]] ?? 1]);
}

/** A connection to each leader in use. */
export class Link {
  /** The connection of the last request. */
  last?: Connection;
  readonly lateRead = new LateRead();
  readonly #connections = new Map<string, Connection>();

  constructor(private readonly server: Server) {}

  /** Returns a link with connections of its own. */
  fork(): Link {
    return new Link(this.server);
  }

  /** Tries a pipeline once, and returns a reply or an Error for each command. */
  async send(commands: Command[], timeout = SILENCE, caller?: Caller): Promise<unknown[]> {
    let key, connection;
    try {
      const options = await this.server.leader(streamOf(commands[0]), timeout, caller?.signal);
      key = `${options.host}:${options.port}`;
      connection = this.#connections.get(key);
      if (!connection || connection.failure) connection = new Connection(options, this.lateRead);
      this.#connections.set(key, connection);
    } catch (error) {
      if (!caller?.signal?.aborted) this.server.forgetLeaders();
      return commands.map(() => error);
    }
    this.last = connection;
    const replies = await connection.send(commands, timeout, caller);
    if (caller?.signal?.aborted) {
      // The leader may be frozen. Later calls look for it again, and running ones keep the connection.
      if (this.#connections.get(key) !== connection) return replies;
      this.#connections.delete(key);
      this.server.forgetLeaders();
    } else if (replies.some((reply) => this.retryable(reply))) {
      connection.close();
      this.server.forgetLeaders();
    }
    return replies;
  }

  /** Reports whether a reply is an error that a restart, failover or split may end. */
  retryable(reply: unknown): boolean {
    if (!isError(reply)) return false;
    const word = code(reply);
    if (word === "MOVED") return this.server.failsOver;
    if (word) return RETRYABLE_CODES.test(word) || RETRYABLE_TEXTS.test(reply.message);
    if (/NOAUTH|WRONGPASS/.test(reply.message)) return false; // ioredis quotes the refusal of a Sentinel
    if (REFUSED_TLS.test((reply as NodeJS.ErrnoException).code ?? "")) return false;
    return reply.name !== "TypeError" && reply.name !== "RangeError";
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    this.lateRead.close();
  }
}

interface RetryRules {
  giveUp: () => boolean;
  /** Gets each try's error and number. */
  observe?: (error: Error | undefined, failures: number) => void;
  /** Runs between the pause and the next try. */
  beforeRetry?: () => Promise<void>;
  waitsForMemory?: boolean;
  caller?: Caller;
}

/** Repeats commands until they are answered. Each must be safe to run twice. */
export class Retrier {
  constructor(
    readonly link: Link,
    private readonly rules: RetryRules,
  ) {}

  /** Returns a reply or the last error for each command. */
  async pipeline(commands: Command[]): Promise<unknown[]> {
    const { caller } = this.rules;
    const signal = caller?.signal;
    const replies: unknown[] = [];
    let rest = [...commands.keys()];
    for (let failures = 0; ; failures++) {
      const fresh = await this.link.send(rest.map((i) => commands[i]), SILENCE, caller);
      if (signal?.aborted && failures) return replies; // the last error says more than the deadline
      for (const [n, i] of rest.entries()) replies[i] = fresh[n];
      rest = rest.filter((i) => this.retryable(replies[i]) && !lacksRoom(commands[i][0], replies[i]));
      this.rules.observe?.(rest.length ? (replies[rest[0]] as Error) : undefined, failures);
      if (!rest.length) return replies;
      const pause = (failures > 25 ? 500 : 10 << Math.min(failures, 4)) * (1 + Math.random());
      await sleep(pause, undefined, { signal }).catch(() => {});
      if (!this.rules.giveUp()) await this.rules.beforeRetry?.();
      if (signal?.aborted || this.rules.giveUp()) return replies;
    }
  }

  retryable(reply: unknown): boolean {
    return this.link.retryable(reply) || (Boolean(this.rules.waitsForMemory) && code(reply) === "OOM");
  }

  /** Returns the reply or the error. */
  async ask(...command: Command): Promise<unknown> {
    return (await this.pipeline([command]))[0];
  }

  /** Returns the reply, or throws the error. */
  async call(...command: Command): Promise<unknown> {
    const reply = await this.ask(...command);
    if (isError(reply)) throw reply;
    return reply;
  }
}

// The options of all calls, and their checks. Durations are milliseconds.
import { inspect } from "node:util";
import type { Limits } from "./attempt";
import { type Logger, STDERR } from "./log";
import { type AddMiddleware, checkMiddleware, type Middleware } from "./middleware";
import { Probe } from "./probe";
import { milliseconds, nonempty, whole, type Word } from "./values";

export interface CallOptions {
  /** The call ends after so long, with an UnavailableError. It wins over the timeout of the queue. */
  timeout?: number;
}

export interface QueueOptions {
  /** Each call ends after so long, with an UnavailableError. It does not apply to workers. */
  timeout?: number;
  /** Runs around each call that adds messages. The first is the outermost. */
  addMiddleware?: readonly AddMiddleware[];
}

export interface AddOptions extends CallOptions {
  /** Hides the message from workers for so long. */
  delay?: number;
  /** No worker gets the message after it has been due for so long. */
  ttl?: number;
  /** While a message of this name waits, nothing is added, and the call returns its id. */
  unique?: string;
  /** The message is delayed by `wait`, and replaces a waiting one of that name. */
  debounce?: { name: string; wait: number };
  /** All calls with this key add one message, within the stream's IDMP-DURATION. */
  idempotencyKey?: string;
}

export type AddManyOptions = Pick<AddOptions, "delay" | "ttl" | "timeout">;

export interface ScheduleOptions extends CallOptions {
  every?: number;
  /** The five fields of crontab, in place of `every`. */
  cron?: string;
  /** The zone of `cron`, such as "Europe/Berlin". The default is UTC. */
  tz?: string;
  /** Leaves a run out while the last one is not finished. */
  noOverlap?: boolean;
}

export interface WorkOptions {
  /** So many handlers run at once. The default is 1. */
  concurrency?: number;
  /** The stream deletes finished messages after so long. A longer KEEP stays if it has other groups. */
  keep?: number | "forever";
  /** More streams for the same slots. Each is read only while those before it have nothing. */
  lowerPriority?: string[];
  /** Sets the group's MAXDELIVER: after so many attempts a message becomes a dead letter. */
  attempts?: number;
  /** Sets the group's BACKOFF: the waits before the retries. The last one repeats. */
  backoff?: number[];
  /**
   * Aborts a handler's signal after so long. The default is 0, no limit. A handler that runs on
   * keeps its message for 4 seconds plus the group's VISIBILITY.
   */
  timeout?: number;
  /** The worker fails if more handlers ignore their timeout. The default is max(concurrency, 10). */
  maxStuck?: number;
  /** Running handlers may go on for so long when the worker stops. The default is 5 seconds. */
  stopTimeout?: number;
  /** A result waits so long for room, and then its message goes back. The default is 30 seconds. */
  resultTimeout?: number;
  /** Aborts a handler's signal if the server has confirmed no heartbeat for VISIBILITY. */
  cancelWhenCutOff?: boolean;
  /** Ends the worker once the group has neither unread nor pending messages. */
  untilEmpty?: boolean;
  /** The default writes to standard error. */
  logger?: Logger;
  /** Runs around the handler. The first is the outermost. */
  middleware?: readonly Middleware[];
  /** Tells the health of this worker. */
  probe?: Probe;
}

export function checkNames<O extends object>(options: O, names: (keyof O & string)[]): void {
  if (typeof options !== "object") throw new TypeError(`the options must be an object, not ${inspect(options)}`);
  const unknown = Object.keys(options).find((name) => !(names as string[]).includes(name));
  if (unknown) throw new TypeError(`this call has no option ${unknown}, only ${names.join(", ")}`);
}

export function timeoutOf({ timeout }: CallOptions): number | undefined {
  return timeout === undefined ? undefined : milliseconds("timeout", timeout, 1);
}

export function checkAddNames(options: AddOptions): void {
  checkNames(options, ["delay", "ttl", "unique", "debounce", "idempotencyKey", "timeout"]);
}

export function addWords(options: AddOptions): Word[] {
  checkAddNames(options);
  const { unique, debounce } = options;
  const words: Word[] = [];
  const ttl = milliseconds("ttl", options.ttl ?? 0);
  let delay = milliseconds("delay", options.delay ?? 0, -Infinity);
  if (debounce !== undefined) {
    if (unique !== undefined || delay) throw new TypeError("debounce goes with neither unique nor delay");
    words.push("UNIQUE", nonempty("debounce.name", debounce.name), "REPLACE");
    delay = milliseconds("debounce.wait", debounce.wait, 1);
  }
  if (unique !== undefined) words.push("UNIQUE", nonempty("unique", unique));
  if (delay > 0) words.push("DELAY", `${delay}ms`);
  if (ttl) words.push("TTL", `${ttl}ms`);
  return words;
}

export function scheduleWords(options: ScheduleOptions): Word[] {
  checkNames(options, ["every", "cron", "tz", "noOverlap", "timeout"]);
  const { every, cron, tz } = options;
  const overlap = options.noOverlap ? ["OVERLAP", "no"] : [];
  if (every !== undefined && !cron && !tz) return ["EVERY", `${milliseconds("every", every, 1)}ms`, ...overlap];
  if (every === undefined && cron) return ["CRON", nonempty("cron", cron), ...(tz ? ["TZ", tz] : []), ...overlap];
  throw new TypeError("a schedule takes either every, or cron with an optional tz");
}

function checkBackoff(backoff: readonly number[]): number[] {
  if (!Array.isArray(backoff) || backoff.length < 1 || backoff.length > 64) {
    throw new TypeError(`backoff takes a list of 1 to 64 durations, not ${inspect(backoff)}`);
  }
  return Array.from(backoff, (wait: number) => milliseconds("backoff", wait));
}

/** Returns a copy of a job's limits, or undefined if there are none. */
export function checkLimits({ attempts, backoff, timeout }: Limits): Limits | undefined {
  const limits: Limits = {};
  if (attempts !== undefined) limits.attempts = whole("attempts", attempts, 1);
  if (backoff !== undefined) limits.backoff = checkBackoff(backoff);
  if (timeout !== undefined) limits.timeout = milliseconds("timeout", timeout, 1);
  return Object.keys(limits).length ? limits : undefined;
}

export type Settings = ReturnType<typeof settingsOf>;

/** Checks the options of a worker, and fills in the defaults. */
export function settingsOf(stream: string, group: string, options: WorkOptions) {
  checkNames(options, [
    "concurrency", "keep", "lowerPriority", "attempts", "backoff", "timeout", "maxStuck", "stopTimeout",
    "resultTimeout", "cancelWhenCutOff", "untilEmpty", "logger", "middleware", "probe",
  ]);
  const { concurrency = 1, keep, lowerPriority = [], attempts, backoff, probe } = options;
  if (probe !== undefined && !(probe instanceof Probe)) throw new TypeError("probe takes a new Probe()");
  if (!Array.isArray(lowerPriority) || new Set([stream, ...lowerPriority]).size <= lowerPriority.length) {
    throw new TypeError(`lowerPriority takes a list of other streams, each once, not ${inspect(lowerPriority)}`);
  }
  const groupOptions: Record<string, string> = {};
  if (attempts !== undefined) groupOptions.MAXDELIVER = String(whole("attempts", attempts, 1));
  if (backoff !== undefined) groupOptions.BACKOFF = checkBackoff(backoff).map((wait) => `${wait}ms`).join();
  return {
    streams: [stream, ...lowerPriority.map((name) => nonempty("lowerPriority", name))],
    group: nonempty("group", group),
    groupOptions,
    concurrency: whole("concurrency", concurrency, 1),
    keep: keep === undefined || keep === "forever" ? keep : `${milliseconds("keep", keep)}ms`,
    timeout: milliseconds("timeout", options.timeout ?? 0) || Infinity,
    maxStuck: whole("maxStuck", options.maxStuck ?? Math.max(concurrency, 10), 0),
    stopTimeout: milliseconds("stopTimeout", options.stopTimeout ?? 5000),
    resultTimeout: milliseconds("resultTimeout", options.resultTimeout ?? 30_000, 1),
    cancelWhenCutOff: options.cancelWhenCutOff ?? false,
    untilEmpty: options.untilEmpty ?? false,
    logger: options.logger ?? STDERR,
    middleware: checkMiddleware("middleware", options.middleware),
    probe,
  };
}

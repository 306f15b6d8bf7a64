// The types that a handler uses.
import { types } from "node:util";
import { Attempt, type Limits } from "./attempt";
import { membersOf } from "./errors";
import { isSchema, type StandardSchema, validate } from "./schema";
import { entryWords, type Fields, milliseconds, nonempty, pairs } from "./values";

/** A return acknowledges the message, and an exception fails the attempt. A promise is awaited. */
export type Handler<T = unknown> = (message: Message<T>) => unknown;

/** The handler of one named job, from `Job.handle`. */
export class Route {
  constructor(
    readonly name: string,
    readonly handler: Handler,
  ) {}
}

export const GENERATOR = "the handler is a generator, so its code would never run: remove its * and yield";

export function checkHandler(handler: unknown): void {
  if (handler instanceof Route) throw new TypeError("a route is not a handler: pass router(route)");
  if (typeof handler !== "function") throw new TypeError(`the handler must be a function, not ${typeof handler}`);
  if (types.isGeneratorFunction(handler)) throw new TypeError(GENERATOR);
}

/** What a worker does with a message. It retries one that has failed or is postponed. */
export type Outcome = "done" | "failed" | "postponed" | "dead";

/** No retry can help: the message becomes a dead letter at once. */
export class Permanent extends Error {
  override name = "Permanent";
}

/** The message comes again after some milliseconds, and this attempt does not count. */
export class Later extends Error {
  override name = "Later";
  readonly delay: number;

  constructor(delay: number) {
    super(`try again in ${delay} ms`);
    this.delay = milliseconds("Later", delay, -Infinity);
  }
}

/** Returns the errors in nested AggregateErrors, or else the error itself. */
export function leavesOf(thrown: unknown): unknown[] {
  const all = new Set([thrown]);
  for (const error of all) membersOf(error).forEach((member) => all.add(member));
  const leaves = [...all].filter((error) => !membersOf(error).length);
  return leaves.length ? leaves : [thrown];
}

export function outcomeOfFailure(attempt: Attempt, thrown: unknown): Exclude<Outcome, "done"> {
  const errors = leavesOf(thrown);
  if (attempt.recalled || errors.every((error) => error instanceof Later)) return "postponed";
  return attempt.last || errors.every((error) => error instanceof Permanent) ? "dead" : "failed";
}

function badPayload(reason: string): Permanent {
  return new Permanent(`the field data is not the expected JSON: ${reason}`);
}

/** Reads the field `data`. A validator that throws has given no verdict, so its error stays as it is. */
export function payloadOf(
  { data }: Readonly<Record<string, string>>,
  check?: StandardSchema | ((value: unknown) => unknown),
): unknown {
  if (data === undefined) throw new Permanent("the field data is missing");
  let value: unknown;
  try {
    value = JSON.parse(data);
    if (!isSchema(check)) return check === undefined ? value : check(value);
  } catch (error) {
    throw badPayload(String(error));
  }
  return validate(check, value, badPayload);
}

const ATTEMPT = Symbol("attempt");

/** Hides a record from deep comparisons and deep freezes. */
class Sealed {
  readonly #attempt: Attempt;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  open(): Attempt {
    return this.#attempt;
  }
}

/** One delivery of an entry of a stream. T is the type of its JSON payload. */
export class Message<T = unknown> {
  readonly fields: Record<string, string>;
  /** @internal A symbol also works through a Proxy. */
  declare readonly [ATTEMPT]: Sealed;
  readonly #words: (string | Buffer)[];

  /** `words` has the names and values of the fields in turn. */
  constructor(
    readonly stream: string,
    readonly id: string,
    words: (string | Buffer)[],
    readonly attempt = 1,
    /** A failure of this attempt makes a dead letter. */
    readonly lastAttempt = false,
  ) {
    this.#words = words;
    this.fields = pairs(words);
    this[ATTEMPT] = new Sealed(new Attempt(attempt, lastAttempt, this.fields.job));
  }

  /** The name of the job, or "" if the message has none. */
  get name(): string {
    return this.fields.job ?? "";
  }

  /** A handler may keep its own value here. The router and the log ignore it. */
  set name(value: string) {
    Object.defineProperty(this, "name", { value, enumerable: true, writable: true, configurable: true });
  }

  /** Aborts if the delivery is lost, or `timeout` or `stopTimeout` is over. Throw then. */
  get signal(): AbortSignal {
    return attemptOf(this).aborter.signal;
  }

  /** Returns the exact bytes of a field. */
  raw(name: string): Buffer | undefined {
    for (let i = this.#words.length - 2; i >= 0; i -= 2) {
      if (this.#words[i].toString() === name) return Buffer.from(this.#words[i + 1]);
    }
    return undefined;
  }

  /** Returns the JSON payload. Throws Permanent if there is none, or if `check` throws. */
  json(): T;
  json<U>(check: (value: unknown) => U): U;
  /** Returns the output of a schema, as a promise if it is asynchronous. Throws Permanent if it refuses. */
  json<U>(check: StandardSchema<unknown, U> | ((value: unknown) => U)): U | Promise<U>;
  json(check?: StandardSchema | ((value: unknown) => unknown)): unknown {
    return payloadOf(this.fields, check);
  }

  /** Says what the worker will do if the handler ends with this error, or with none. */
  outcome(error?: unknown): Outcome {
    return error === undefined || error === null ? "done" : outcomeOfFailure(attemptOf(this), error);
  }

  /**
   * Names a message that the server adds exactly once, as it acknowledges this one. In a cluster
   * both streams must share a slot, as "orders" and "{orders}:invoices" do.
   */
  setResult(stream: string, fields: Fields): void {
    attemptOf(this).result = { stream: nonempty("stream", stream), words: entryWords(fields) };
  }
}

export function attemptOf(m: Message): Attempt {
  return m[ATTEMPT].open();
}

/** Puts a message, or a copy of one, under the limits of its job. */
export function applyLimits(m: Message, job: string, limits: Limits): void {
  if (!(m[ATTEMPT] instanceof Sealed)) return; // a unit test has passed an object of its own
  const attempt = attemptOf(m);
  if (!(m instanceof Message) && (attempt.job ?? job) !== job) return; // a copy that was made into another job
  attempt.limits = limits;
  Reflect.set(m, "lastAttempt", attempt.last); // an assignment would throw if the message is frozen
  if (limits.attempts) attempt.group?.warnOfCeiling(job, limits.attempts);
}

// Turns the keys that a job declares into the options of a call.
import { inspect } from "node:util";
import type { AddOptions } from "./options";
import { milliseconds } from "./values";

/** Returns a string that is not empty, or a whole number. As a method, it lets a Job<Order> pass for a Job. */
type KeyOf<Input> = { key(payload: Input): string | number | bigint }["key"];

/** The keys of a named job. Each counts only within the job's name. */
export interface Keys<Input> {
  /** All payloads with the same key add one job, within the stream's IDMP-DURATION. */
  idempotencyKey?: KeyOf<Input>;
  /** While a job with the same key waits, nothing is added, and the call returns its id. */
  unique?: KeyOf<Input>;
  /** The job is delayed by `wait`, and replaces a waiting one with the same key. */
  debounce?: { key: KeyOf<Input>; wait: number };
}

/** Returns a copy of the keys, or undefined if there are none. */
export function checkKeys<Input>({ idempotencyKey, unique, debounce }: Keys<Input>): Keys<Input> | undefined {
  if (idempotencyKey !== undefined) checkFunction("idempotencyKey", idempotencyKey);
  if (unique !== undefined) checkFunction("unique", unique);
  if (debounce === undefined) return idempotencyKey || unique ? { idempotencyKey, unique } : undefined;
  if (unique) throw new TypeError("a job takes either unique or debounce");
  checkFunction("debounce.key", debounce?.key);
  return { idempotencyKey, debounce: { key: debounce.key, wait: milliseconds("debounce.wait", debounce.wait, 1) } };
}

function checkFunction(option: string, value: unknown): void {
  if (typeof value === "function") return;
  throw new TypeError(`${option} of a job takes a function of the payload, not ${inspect(value)}`);
}

/** Adds the keys of a payload to the options of a call. An option wins over a key of its kind. */
export function withKeys<Input>(job: string, keys: Keys<Input>, payload: Input, options: AddOptions): AddOptions {
  const { idempotencyKey, unique, debounce } = keys;
  const all = { ...options };
  if (idempotencyKey && (options.idempotencyKey ?? "") === "") {
    all.idempotencyKey = spell(job, "idempotencyKey", idempotencyKey(payload));
  }
  if (options.unique !== undefined || options.debounce !== undefined) return all;
  if (unique) all.unique = spell(job, "unique", unique(payload));
  if (debounce) all.debounce = { name: spell(job, "debounce.key", debounce.key(payload)), wait: debounce.wait };
  return all;
}

/** All languages spell a key alike. The length keeps names with a colon apart. */
function spell(job: string, option: string, key: unknown): string {
  if ((typeof key === "string" && key) || typeof key === "bigint" || Number.isSafeInteger(key)) {
    return `job:${Buffer.byteLength(job)}:${job}:${String(key)}`;
  }
  const want = "a string that is not empty, or a safe integer";
  throw new TypeError(`${option} of the job "${job}" must return ${want}, not ${inspect(key, { depth: -1 })}`);
}

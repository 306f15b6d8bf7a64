// Checks the caller's values, and converts them to and from the words of commands.
import { inspect } from "node:util";

export type Fields = Readonly<Record<string, string | Uint8Array | number | bigint>>;
export type Word = string | Buffer | number;
export type Command = [string, ...Word[]];

const UNIT_MS: Record<string, number> = { "": 0, ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Rounds a duration up, so that no wait ends early. */
export function milliseconds(name: string, value: number, least = 0): number {
  if (!Number.isFinite(value)) throw new TypeError(`${name} takes milliseconds, not ${inspect(value)}`);
  if (Math.ceil(value) < least) throw new RangeError(`${name} must be ${least} or more, not ${value}`);
  return Math.ceil(value);
}

/** Reads a duration in a reply: a number with one unit. */
export function parseMs(text: string): number {
  return parseInt(text, 10) * UNIT_MS[text.replace(/^\d+/, "")];
}

export function whole(name: string, value: number, least: number): number {
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw new RangeError(`${name} takes a whole number from ${least} up, not ${inspect(value)}`);
}

export function nonempty(name: string, value: unknown): string {
  if (typeof value === "string" && value) return value;
  throw new TypeError(`${name} takes a string that is not empty, not ${inspect(value)}`);
}

/** Returns the last arguments of XADD. A stream stores names only once if their order repeats. */
export function entryWords(fields: Fields): (string | Buffer)[] {
  const names = fields && typeof fields === "object" && !(Symbol.iterator in fields) ? Object.keys(fields) : [];
  if (!names.length) {
    throw new TypeError("a message needs an object with at least one field; addJSON takes other values");
  }
  const words: (string | Buffer)[] = ["*"];
  for (const name of names.sort()) {
    const value = fields[name];
    if (value instanceof Uint8Array) {
      words.push(name, Buffer.from(value));
    } else if (typeof value === "string" || typeof value === "bigint" || Number.isFinite(value)) {
      words.push(name, String(value));
    } else {
      const kind = inspect(value, { depth: -1 });
      throw new TypeError(`the field ${name} takes text, bytes or a number, not ${kind}: use addJSON or jsonFields`);
    }
  }
  return words;
}

/** Returns the fields of a JSON payload, which the libraries of all languages keep in `data`. */
export function jsonFields(value: unknown): { data: string } {
  const data = JSON.stringify(value, (_, member: unknown) => {
    const garbled = member instanceof Map || member instanceof Set || member instanceof Promise;
    if (garbled || (typeof member === "number" && !Number.isFinite(member))) {
      throw new TypeError(`JSON cannot express ${inspect(member, { depth: -1 })}`);
    }
    return member;
  });
  if (data === undefined) throw new TypeError(`JSON cannot express ${inspect(value)}`);
  return { data };
}

/** Makes an object of a reply with names and values. */
export function pairs(reply: unknown): Record<string, string> {
  const list = reply as Word[];
  const object: Record<string, string> = {};
  for (let i = 0; i < list.length; i += 2) {
    const name = list[i].toString();
    const value = list[i + 1]?.toString() ?? "";
    // An assignment is several times as fast as Object.fromEntries, but would drop this one name.
    if (name !== "__proto__") object[name] = value;
    else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
  }
  return object;
}

/** Quotes a name for the prompt of redis-cli. A shell reads it the same way, unless it needs escapes. */
export function quoteWord(word: string): string {
  if (/^[\w.:/-]+$/.test(word)) return word;
  if (!/['\\\p{C}]/u.test(word)) return `'${word}'`;
  const escape = (text: string) => Buffer.from(text).toString("hex").replace(/../g, "\\x$&");
  return `"${word.replace(/[^ -~]|["\\$`!]/gu, escape)}"`;
}

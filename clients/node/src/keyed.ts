// Lets a message of a batch carry the keys of its job. A field for them would be signed or encrypted
// with the others.
import { hash } from "node:crypto";
import type { AddOptions } from "./options";
import { entryWords, type Fields } from "./values";

export const KEYS = Symbol("keys");

export type Keyed = Fields & { [KEYS]?: AddOptions };

/** Returns a copy without keys, so that they count in no other call that middleware makes. */
export function copyForMiddleware(message: Keyed): Keyed {
  const copy = { ...message };
  if (KEYS in copy) delete copy[KEYS];
  return copy;
}

/** V8 hashes a longer string only by its length, so a Map of many would take quadratic time. */
const LONGEST_HASHED = 16383;

function payloadKey({ data }: Fields): unknown {
  return typeof data === "string" && data.length > LONGEST_HASHED ? hash("sha256", data) : data;
}

/** Returns the original with the payload of each message, or nothing if any payload is new. */
function byPayload(originals: Keyed[], passed: readonly Keyed[]): Keyed[] | undefined {
  const moved = passed.find(({ data }, place) => data !== originals[place].data);
  if (!moved) return originals;
  if (!originals.some(({ data }) => data === moved.data)) return undefined; // spares the digests
  const waiting = Map.groupBy(originals.toReversed(), payloadKey);
  const found = passed.map((message) => waiting.get(payloadKey(message))?.pop());
  return found.every((original) => original !== undefined) ? found : undefined;
}

/**
 * Gives the messages that middleware has passed on their keys back. A key follows its payload. If any
 * payload is new, a message may be built from another one, and all keys stay in their places.
 */
export function restoreKeys(originals: Keyed[], passed: readonly Keyed[]): readonly Keyed[] {
  if (!originals.some((message) => message[KEYS])) return passed;
  for (const message of passed) entryWords(message); // a copy would turn an array into fields
  const owners = byPayload(originals, passed) ?? originals;
  return passed.map((message, place) => ({ ...message, [KEYS]: owners[place][KEYS] }));
}

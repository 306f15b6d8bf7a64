// Lets a message of a batch carry the keys of its job. A field for them would be signed or encrypted
// with the others.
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

/**
 * Gives the messages that middleware has passed on their keys back. A key follows its payload. If any
 * payload is new, a message may be built from another one, and all keys stay in their places.
 */
export function restoreKeys(originals: Keyed[], passed: readonly Keyed[]): readonly Keyed[] {
  if (!originals.some((message) => message[KEYS])) return passed;
  for (const message of passed) entryWords(message); // a copy would turn an array into fields
  const waiting = Map.groupBy(originals.toReversed(), ({ data }) => data);
  const found = passed.map(({ data }) => waiting.get(data)?.pop());
  const owners = found.every((original) => original !== undefined) ? found : originals;
  return passed.map((message, place) => ({ ...message, [KEYS]: owners[place][KEYS] }));
}

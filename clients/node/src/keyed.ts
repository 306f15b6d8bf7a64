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

/** Returns the index that each mark had before, or nothing if a mark is new. */
function indexesOf(before: readonly unknown[], after: readonly unknown[]): number[] | undefined {
  const waiting = Map.groupBy([...before.keys()].reverse(), (index) => before[index]);
  const indexes = after.map((mark) => waiting.get(mark)?.pop() ?? -1);
  return indexes.includes(-1) ? undefined : indexes;
}

/**
 * Gives the messages that middleware has passed on their keys back; `copies` are those that it got.
 * Keys move only if the batch still has all its messages, or all its payloads. Anything less may be
 * a message that was built from another one.
 */
export function restoreKeys(originals: Keyed[], copies: Keyed[], passed: readonly Keyed[]): readonly Keyed[] {
  if (!originals.some((message) => message[KEYS])) return passed;
  for (const message of passed) entryWords(message); // a copy would turn an array into fields
  const before = originals.map(({ data }) => data);
  const after = passed.map(({ data }) => data);
  const changed = after.some((data, place) => data !== before[place]);
  const indexes = changed ? (indexesOf(copies, passed) ?? indexesOf(before, after)) : undefined;
  return passed.map((message, place) => ({ ...message, [KEYS]: originals[indexes?.[place] ?? place][KEYS] }));
}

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

/** Returns the original of each message, if these are the very copies, with their payloads. */
function originalsOf(originals: Keyed[], handed: Keyed[], passed: readonly Keyed[]): Keyed[] | undefined {
  const sources = new Map(handed.map((copy, place) => [copy, originals[place]]));
  const found: Keyed[] = [];
  for (const message of passed) {
    const original = sources.get(message);
    if (!original || original.data !== message.data) return undefined;
    sources.delete(message);
    found.push(original);
  }
  return found;
}

/**
 * Gives the messages that middleware has passed on their keys back. Only a key for debouncing follows
 * a message that was moved. Others stay in their places, because they refuse a message: if a
 * repetition of the batch gave them to other messages, it would lose jobs.
 */
export function restoreKeys(originals: Keyed[], handed: Keyed[], passed: readonly Keyed[]): readonly Keyed[] {
  if (!originals.some((message) => message[KEYS])) return passed;
  for (const message of passed) entryWords(message); // a copy would turn an array into fields
  const movable = originals.every(({ [KEYS]: keys }) => keys?.debounce && !keys.idempotencyKey);
  const owners = (movable && originalsOf(originals, handed, passed)) || originals;
  return passed.map((message, place) => ({ ...message, [KEYS]: owners[place][KEYS] }));
}
